/** Reports the points of virtual daemons at which an accident can happen. */
import { basename } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { type Connection, TypedEventEmitter } from '@libp2p/interface'
import { formatTag } from '../../../src/messaging/tag.ts'
import { Libp2pMesh } from '../../../src/peer/libp2p-mesh.ts'
import type { Machine } from '../../virtual/machine.ts'
import { currentProcess } from '../../virtual/process.ts'

/** May end the process, or throw. */
export type OnPoint = (description: string) => void

/** A packet takes up to 6 ms, and a pull three packets. */
const inFlightMs = [1, 30]

/** A write takes effect with its rename, link, removal or append. A power cut can undo it until the next sync. */
export function watchWrites({ disk }: Machine, onPoint: OnPoint): void {
  disk.beforeOperation = (operation, name) => {
    if (!name.endsWith('.tmp')) onPoint(`before ${operation} ${name}`)
  }
}

export function watchMessages(machine: Machine, onPoint: OnPoint): Disposable {
  const { publish } = Libp2pMesh.prototype
  Libp2pMesh.prototype.publish = async function (tag, ...rest) {
    if (this.self !== machine.id) return publish.call(this, tag, ...rest)
    onPoint(`before ${formatTag(tag)}`)
    if (currentProcess()?.hasEnded) await new Promise(() => {})
    await publish.call(this, tag, ...rest)
    for (const ms of inFlightMs) void setTimeout(ms).then(() => onPoint(`${ms} ms after ${formatTag(tag)}`))
  }
  return { [Symbol.dispose]: () => void Object.assign(Libp2pMesh.prototype, { publish }) }
}

/** Reports the name of each existing file that is opened or read. */
export function watchReads({ disk }: Machine, onPoint: OnPoint): void {
  const { open, readFile } = disk.calls
  const report = (path: string) => disk.backUp().has(basename(path)) && onPoint(basename(path))
  disk.calls.open = async (path, flags) => {
    if (flags === undefined || flags === 'r') report(path)
    return open(path, flags)
  }
  disk.calls.readFile = async (path, encoding) => {
    report(path)
    return readFile(path, encoding)
  }
}

/** Reports each stream of medoid's own protocols that `machine` opens. */
export function watchCalls(machine: Machine, onPoint: OnPoint): Disposable {
  const { safeDispatchEvent } = TypedEventEmitter.prototype
  const watched = new WeakSet<Connection>()
  const watch = (connection: Connection) => {
    if (watched.has(connection)) return
    watched.add(connection)
    const newStream = connection.newStream.bind(connection)
    connection.newStream = async (protocols, options) => {
      if (`${protocols}`.startsWith('/medoid')) onPoint(`${protocols}`)
      return newStream(protocols, options)
    }
  }
  TypedEventEmitter.prototype.safeDispatchEvent = function (type, event) {
    if (type === 'connection:open' && currentProcess()?.host === machine) watch(event?.detail as Connection)
    return safeDispatchEvent.call(this, type, event)
  }
  return { [Symbol.dispose]: () => void Object.assign(TypedEventEmitter.prototype, { safeDispatchEvent }) }
}
