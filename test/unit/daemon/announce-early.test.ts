/** With a real lock, which the virtual machines of test/recovery/early-announcement.test.ts lack. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EarlyAnnouncement } from '../../../src/daemon/run/announce-early.ts'
import { ReturnAnnouncement } from '../../../src/daemon/run/announce-return.ts'
import { silentLog } from '../../../src/util/log.ts'
import { founding, LocalSwarm } from './local-swarm.ts'

test('a return is announced only while no daemon holds the directory', async (t) => {
  const settings = { n: 4, f: 1 }
  const swarm = await LocalSwarm.create(t)
  const [founder = assert.fail()] = await swarm.gather(settings)
  await swarm.until(() => founder.status.step > 0)

  const begin = t.mock.method(ReturnAnnouncement.prototype, 'begin')
  const countAnnouncements = async () => {
    const options = { data: founder.data, origin: founding(settings), log: silentLog, signal: t.signal }
    const announcement = new EarlyAnnouncement(options)
    await announcement.begin()
    await announcement.withdraw()
    return begin.mock.callCount()
  }

  assert.equal(await countAnnouncements(), 0)
  await founder.stop()
  assert.equal(await countAnnouncements(), 1)
})
