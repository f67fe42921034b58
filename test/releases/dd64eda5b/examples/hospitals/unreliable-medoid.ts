/**
 * The command `medoid` on a slow machine with an unreliable line. When the parent process sends a number, all TCP
 * connections break for so many milliseconds. This needs no root and no firewall.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { Worker } from 'node:worker_threads'
import { cli } from '../command.ts'

/**
 * A real round takes much longer than a restart, but this model would be trained before a killed site is back. So each
 * request to the thread that trains is delayed, and a round takes at least 6 s.
 */
const delayMs = 50
const { postMessage } = Worker.prototype
Worker.prototype.postMessage = function (...message) {
  setTimeout(() => postMessage.apply(this, message), delayMs)
}

const sockets = new Set<Socket>()
let outageEndMs = 0

function breakDuringOutage(socket: Socket): void {
  // The control socket has no port, and stays.
  if (performance.now() < outageEndMs && socket.remotePort !== undefined) socket.destroy()
}

for (const channel of ['net.client.socket', 'net.server.socket'])
  subscribe(channel, (message) => {
    const { socket } = message as { readonly socket: Socket }
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
    socket.once('connect', () => setImmediate(breakDuringOutage, socket))
    setImmediate(breakDuringOutage, socket)
  })

process.on('message', (outageMs: number) => {
  outageEndMs = performance.now() + outageMs
  for (const socket of sockets) breakDuringOutage(socket)
})

await import(cli.href)
