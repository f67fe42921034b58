/**
 * The local page: an HTTP server on the loopback interface that shows the run of one or more peers. Its address
 * contains a secret token, so that other users of the machine cannot open the page.
 *
 *     GET /TOKEN/              the page, built from src/results/dashboard/browser
 *     GET /TOKEN/events        server-sent events: one `history`, then an `update` every second
 *     GET /TOKEN/runs/3        state and learning curve of a recorded run, as JSON; 3.csv for a table
 *     GET /TOKEN/metrics       metrics for Prometheus
 */
import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { readBuilt } from '../../util/module-file.ts'
import type { SwarmState } from '../status/run-content.ts'
import { formatCsv } from './figures.ts'
import { withLatestSpendingOfAll } from './latest-spending.ts'
import { curveNames } from './member-view.ts'
import type { RunWatcher } from './run-watcher.ts'

// An `import` reads every export of the module, and `WebSocket` then loads Node's whole HTTP client.
const { createServer } = process.getBuiltinModule('node:http')

export interface PageOptions {
  readonly watcher: RunWatcher
  /**
   * The page's previous address. The server reuses this address if the port is free, so that open pages reconnect.
   */
  readonly before?: PageAddress | undefined
  /** Called if that port is taken. The server then tries it for `handoverMs`, before it takes another. */
  readonly askForPort?: () => Promise<void>
  /** Brings a recorded state up to date before it is sent. */
  readonly renew?: (state: SwarmState) => Promise<SwarmState>
}

export interface PageAddress {
  readonly port: number
  readonly token: string
}

export interface PageServer extends PageAddress, AsyncDisposable {
  readonly url: string
}

const files: Readonly<Record<string, string>> = {
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'index.html': 'text/html; charset=utf-8',
}

/**
 * Security headers for responses. The page may load nothing from other sites. Other sites may neither frame nor read
 * it.
 */
const headers = {
  'content-security-policy':
    "default-src 'self'; img-src 'self' data: blob:; frame-ancestors 'none'; base-uri 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
}

/** Maximum number of open connections. Each open page uses one of them for its events. */
const maxConnections = 48

/**
 * Maximum number of connections that have not yet sent the page's secret token. At the limit, a new connection replaces
 * the oldest, so clients without the token cannot occupy all connections.
 */
const maxUnprovenSockets = 16

/**
 * The most bytes of events that may be queued for one browser tab. The server disconnects a tab that falls further
 * behind. The tab then reconnects, and receives the run's history again.
 */
const maxUnreadBytes = 32 * 2 ** 20

/** How long a closing server waits for open pages to read the final state. */
const closeMs = 1000

/** How long a server waits for `medoid open` to leave its port. */
const handoverMs = 3000

/** Marks the responses of a server that shows only recorded runs. */
export const recordHeader = 'medoid-record'

export function servePage({ watcher, renew, ...options }: PageOptions): Promise<PageServer> {
  return serveLocally((request) => {
    if (!watcher.isLive) request.response.setHeader(recordHeader, '1')
    return answerForRun(request, watcher, renew)
  }, options)
}

/** Passes `answer` the GET requests that come from this machine and have the secret token. */
export async function serveLocally(
  answer: (request: PageRequest) => Promise<void>,
  { before, askForPort }: Pick<PageOptions, 'before' | 'askForPort'> = {},
): Promise<PageServer> {
  const token = before?.token ?? randomBytes(16).toString('hex')
  const unfinished = new Set<ServerResponse>()
  /** The sockets that have not yet sent a request with the page's secret token, oldest first. */
  const unproven = new Set<Socket>()
  const server = createServer((request, response) => {
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
    const url = URL.parse(request.url ?? '/', 'http://localhost')
    const [, given = '', ...path] = url?.pathname.split(/\/+/) ?? []
    if (url === null || !isLoopback(request.headers.host) || !isSame(given, token)) {
      response.setHeader('connection', 'close')
      return refuseRequest(response, 403, 'Use the address that medoid printed, with its token.')
    }
    unproven.delete(request.socket)
    unfinished.add(response)
    response.on('close', () => unfinished.delete(response))
    if (request.method !== 'GET') return refuseRequest(response, 405, 'only GET is answered')
    answer({ response, path, query: url.searchParams }).catch((error: Error) => {
      if (response.writableEnded) return
      response.statusCode = 500
      response.end(error.message)
    })
  })
  server.maxConnections = maxConnections
  server.on('connection', (socket) => {
    unproven.add(socket.on('close', () => unproven.delete(socket)))
    for (const old of [...unproven].slice(0, -maxUnprovenSockets)) old.destroy()
  })
  await listen(server, before?.port, askForPort)
  // `accept` fails when the process has no file descriptor left. This must not end the peer.
  server.on('error', () => {})
  const { port } = server.address() as AddressInfo
  return {
    port,
    token,
    url: `http://127.0.0.1:${port}/${token}/`,
    async [Symbol.asyncDispose]() {
      const closed = once(server.close(), 'close')
      const signal = AbortSignal.timeout(closeMs)
      await Promise.allSettled([...unfinished].map((response) => once(response.end(), 'close', { signal })))
      server.closeAllConnections()
      await closed
    },
  }
}

/** Listens on `port`, or on a free port if another program uses `port`. */
async function listen(
  server: ReturnType<typeof createServer>,
  port: number | undefined,
  askForPort: PageOptions['askForPort'],
): Promise<void> {
  const listenOn = (port: number) => once(server.listen(port, '127.0.0.1'), 'listening')
  const gets = (port: number) =>
    listenOn(port).then(
      () => true,
      () => false,
    )
  if (port !== undefined && (await gets(port))) return
  if (port !== undefined && askForPort !== undefined) {
    await askForPort()
    for (let waitedMs = 0; waitedMs < handoverMs; waitedMs += 100) {
      await setTimeout(100)
      if (await gets(port)) return
    }
  }
  await listenOn(0)
}

export interface PageRequest {
  readonly response: ServerResponse
  /** The URL's path segments after the secret token. `/TOKEN/runs/3` gives `['runs', '3']`. */
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

export async function answerForRun(
  { response, path }: PageRequest,
  watcher: RunWatcher,
  renew?: PageOptions['renew'],
): Promise<void> {
  const [name = '', argument = ''] = path
  if (name === 'events') return sendEvents(response, watcher)
  if (name === 'runs') return sendRun(response, watcher, argument, renew)
  if (name === 'metrics') {
    // The Prometheus client is slow to load, and most daemons are never scraped.
    const { formatMetrics } = await import('./metrics.ts')
    const state = watcher.state()
    const { contentType, text } = await formatMetrics(state?.kind === 'swarm' ? state.peers : [])
    response.setHeader('content-type', contentType)
    response.end(text)
    return
  }
  sendPageFile(response, name)
}

/**
 * Whether `host`, the Host header of a request, names this machine. The check prevents DNS rebinding by other sites.
 */
function isLoopback(host = ''): boolean {
  return /^(?:127\.0\.0\.1|localhost)(?::\d+)?$/.test(host)
}

function isSame(given: string, token: string): boolean {
  return given.length === token.length && timingSafeEqual(Buffer.from(given), Buffer.from(token))
}

export function refuseRequest(response: ServerResponse, status: number, reason: string): void {
  response.writeHead(status, { 'content-type': 'text/plain' })
  response.end(`${reason}\n`)
}

export function sendPageFile(response: ServerResponse, requested: string): void {
  const name = requested || 'index.html'
  const type = files[name]
  if (typeof type !== 'string') {
    refuseRequest(response, 404, 'there is no such page')
    return
  }
  const content = readBuilt(import.meta.url, `browser/${name}`)
  if (content === undefined) refuseRequest(response, 404, 'The dashboard is not built. Run: npm run build')
  else response.writeHead(200, { 'content-type': type }).end(content)
}

function sendEvents(response: ServerResponse, watcher: RunWatcher): void {
  response.setHeader('content-type', 'text/event-stream')
  response.write('retry: 1000\n\n')
  const unsubscribe = watcher.subscribe((event, data) => {
    if (response.writableLength > maxUnreadBytes) response.destroy()
    else if (!response.writableEnded) response.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`)
  })
  response.on('close', unsubscribe)
}

async function sendRun(
  response: ServerResponse,
  { record }: RunWatcher,
  argument: string,
  renew: PageOptions['renew'],
): Promise<void> {
  const [, id, ending] = /^(\d{1,9})(\.csv)?$/.exec(argument) ?? []
  const run = id === undefined ? undefined : record.read(Number(id))
  if (run === undefined) refuseRequest(response, 404, 'There is no such run. Write runs/3 or runs/3.csv.')
  else if (ending === undefined) {
    const renewed = renew && run.state.kind === 'swarm' ? await renew(run.state) : run.state
    const state = await withLatestSpendingOfAll(renewed)
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ ...run, state }))
  } else {
    const name = `attachment; filename="medoid-run-${id}.csv"`
    response
      .writeHead(200, { 'content-type': 'text/csv; charset=utf-8', 'content-disposition': name })
      .end(formatCsv(run.points, curveNames(run.state)))
  }
}
