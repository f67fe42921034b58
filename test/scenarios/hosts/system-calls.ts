/** Runs a program under strace, and lists whom it tried to reach and where it wrote, with all its threads and children. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Host } from './namespaces.ts'

export interface Trace {
  readonly code: number | null
  readonly output: string
  /** The targets of connections and datagrams, also of failed ones: `127.0.0.1:4001`, `[::1]:53`, or a socket's path. */
  readonly targets: readonly string[]
  /** The files that it tried to create, change or remove. */
  readonly written: readonly string[]
}

const sending = 'connect,sendto,sendmsg,sendmmsg'
const opening = 'open,openat,openat2'
const changing =
  'creat,mkdir,mkdirat,mknod,mknodat,rename,renameat,renameat2,link,linkat,symlink,symlinkat,unlink,unlinkat,rmdir,truncate,bind'

export interface TraceOptions {
  readonly cwd: string
  /** The whole environment of the program. */
  readonly env: Readonly<Record<string, string>>
  /** Where strace writes. */
  readonly log: string
}

export async function trace(host: Host, command: readonly string[], options: TraceOptions): Promise<Trace> {
  const { cwd, env, log } = options
  // The question mark lets strace skip a call that this processor lacks.
  const calls = [sending, opening, changing].join(',').replace(/\w+/g, '?$&')
  const strace = [
    '--follow-forks',
    '--seccomp-bpf',
    '--decode-fds=path',
    `--trace=${calls}`,
    `--output=${log}`,
  ]
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
  const child = host.spawn('strace', [...strace, 'env', '-i', ...variables, ...command], { cwd })
  const [out, errors, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ])
  const lines = (await readFile(log, 'utf8').catch(() => '')).split('\n')
  const distinct = (find: (call: string, rest: string) => string[]) => [
    ...new Set(
      lines.flatMap((line) => {
        const [, call = '', rest = ''] = /^\d+ +(\w+)\((.*)/.exec(line) ?? []
        return find(call, rest)
      }),
    ),
  ]
  return {
    code,
    output: out + errors,
    targets: distinct((call, rest) => (isAmong(call, sending) ? targetsIn(rest) : [])),
    written: distinct((call, rest) =>
      isAmong(call, changing) || (isAmong(call, opening) && /O_(?:WRONLY|RDWR|CREAT)/.test(rest))
        ? pathsIn(rest, cwd)
        : [],
    ),
  }
}

const isAmong = (call: string, calls: string) => calls.split(',').includes(call)

function targetsIn(rest: string): string[] {
  const addresses = rest.matchAll(/\{sa_family=AF_(?:INET6?|UNIX), ([^}]*)\}/g)
  return Array.from(addresses, ([, fields = '']) => {
    const [, port] = /htons\((\d+)\)/.exec(fields) ?? []
    const [, place = fields] = /"([^"]*)"/.exec(fields) ?? []
    return port === undefined ? place : `${place.includes(':') ? `[${place}]` : place}:${port}`
  })
}

/** A path may follow the descriptor of its directory, which strace prints as `3</tmp>`. */
function pathsIn(rest: string, cwd: string): string[] {
  if (/sa_family=AF_(?!UNIX)/.test(rest)) return []
  const paths = rest.matchAll(/(?:<(\/[^>]*)>, )?"([^"]*)"/g)
  return Array.from(paths, ([, directory = cwd, path = '']) => resolve(directory, path))
}
