/**
 * Imitates another machine that shares the folder, for `node --import`. Files and their locks are common. The host name
 * differs, no other process exists, and a Unix socket refuses connections, as on NFS. Caches of NFS are not imitated.
 */
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import os from 'node:os'

os.hostname = () => 'another-machine'
// Any other file refuses connections like a socket without a listener.
net.connect = net.createConnection = new Proxy(net.connect, {
  apply: (connect, self, [target, ...rest]) =>
    Reflect.apply(connect, self, [
      typeof (target.path ?? target) === 'string' ? '/dev/null' : target,
      ...rest,
    ]),
})
const kill = process.kill
process.kill = (pid, signal) => {
  if (signal === 0 && pid > 0 && pid !== process.pid)
    throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
  return kill(pid, signal)
}
syncBuiltinESMExports()
