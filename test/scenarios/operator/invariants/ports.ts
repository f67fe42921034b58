/** A member listens only where its first start has allowed it to. This reads /proc, and so checks nothing on macOS. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import type { Life } from '../life.ts'

/** In the notation of /proc/net/tcp. */
const [listening, loopback] = ['0A', '0100007F']

/** A process may end, or close a file, at any time. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

function listeningSockets(pid: number | undefined): { host: string; port: number }[] {
  const descriptors = unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []
  const files = new Set(descriptors.map((fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`))))
  const lines = ['tcp', 'tcp6'].flatMap(
    (table) => unlessGone(() => readFileSync(`/proc/${pid}/net/${table}`, 'utf8').split('\n')) ?? [],
  )
  return lines.flatMap((line) => {
    const { 1: local = '', 3: state, 9: inode } = line.trim().split(/\s+/)
    const [host = '', port = ''] = local.split(':')
    return state === listening && files.has(`socket:[${inode}]`)
      ? [{ host, port: Number.parseInt(port, 16) }]
      : []
  })
}

const checked = new WeakSet<object>()

/** Checks each start once, when it has printed its id. Its ports for members are open by then. */
export function checkPorts(life: Life): void {
  for (const site of life.members) {
    const { process } = site
    if (process === undefined || checked.has(process) || !process.output.includes(site.peer)) continue
    checked.add(process)
    const sockets = listeningSockets(process.child.pid)
    const evidence = `${site.name}: ${JSON.stringify(sockets)}`
    life.search.count('open ports', `${sockets.length} at a start:`)
    life.expect(
      sockets.every(({ host }) => host === loopback),
      'a member opens no other interface',
      evidence,
    )
    if (!life.setup.dialOnly || site === life.member(0)) continue
    // The dashboard has a port on loopback.
    const allowed = process.args.includes('--no-page') ? 0 : 1
    life.expect(sockets.length <= allowed, 'a member with --dial-only opens no port', evidence)
  }
}
