/** Reads the logs of a rehearsal's members. It selects the lines for the user, and finds out why a member failed. */

import * as z from 'zod'
import { deviceLineStart } from '../../model/trainer/script-device.ts'
import { asStaged } from '../../results/status/finding-advice.ts'
import { printable } from '../../util/coded-error.ts'
import type { RehearsalMember } from './members.ts'
import { isDetection, stagedSplit } from './staged-attack.ts'

const logLine = z.looseObject({
  level: z.string(),
  time: z.string(),
  msg: z.string(),
  code: z.string().optional(),
})

/** A script that fails this often without training in between is taken to fail for ever. */
export const maxScriptFailures = 3

/** The number of lines of a daemon's final error that are kept. A crash of Node.js prints about 20. */
const maxErrorLines = 40

/** The number of shown warnings that are remembered, so that they are not shown again. */
const maxRemembered = 10_000

const maxLineLength = 4096

type Named = Pick<RehearsalMember, 'peer' | 'number' | 'name'> & Partial<Pick<RehearsalMember, 'attack'>>

interface MemberLog {
  /** The script's lines that have not been shown yet. */
  readonly output: string[]
  /** The lines that are not part of the log: the error with which the daemon ended. */
  readonly error: string[]
  /** The script's failures since it last trained. */
  readonly failures: string[]
}

export class MemberLogs {
  readonly #members: readonly Named[]
  readonly #logs = new Map<number, MemberLog>()
  /** The warnings and devices that have not been shown yet, each with the numbers of the members that logged it. */
  readonly #notices = new Map<string, number[]>()
  readonly #seen = new Set<string>()

  constructor(members: readonly Named[]) {
    this.#members = members
  }

  /** Takes a line from the stderr of a member's daemon. */
  add({ number, attack }: Named, line: string): void {
    const { output, error, failures } = this.#logOf(number)
    const entry = logLine.safeParse(parseJson(line)).data
    if (entry === undefined) {
      if (line.trim() !== '' && error.push(this.#readable(line)) > maxErrorLines) error.shift()
      return
    }
    const { level, time: _, msg, code, restartsInMs, times: _times, ...fields } = entry
    if (msg === 'trained') failures.length = 0
    if (level === 'info' && msg.startsWith('trainer: ')) output.push(msg.slice('trainer: '.length))
    if (msg.startsWith(deviceLineStart)) this.#addNotice(number, this.#readable(msg), `${number} ${msg}`)
    if (level !== 'warn' && level !== 'error') return
    // Honest members may finish without an attacker, which then misses them. They report a real problem themselves.
    if (attack !== undefined && (code === 'DAEMON_STALLED' || code === 'DAEMON_UNPROVEN_ROUND')) return
    if (code === 'DAEMON_MODELS_SPLIT' && this.#members.some((member) => member.attack)) {
      this.#addNotice(number, stagedSplit, code)
      return
    }
    const details = Object.entries(fields).map(([name, value]) => `${name}=${value}`)
    const isStaged = this.#members.some(
      ({ peer, attack }) => attack && (fields.peer === peer || msg.includes(peer)),
    )
    // The result reports these.
    if (isStaged && code !== undefined && isDetection(code)) return
    const words = [...(code === undefined ? [] : [`${code}:`]), isStaged ? asStaged(msg) : msg, ...details]
    const text = this.#readable(words.join(' '))
    if (restartsInMs !== undefined) failures.push(text)
    // A fault of a member is one piece of news, however many members see it, and however often.
    const topic =
      code !== undefined && fields.peer !== undefined ? `${code} ${fields.peer}` : `${number} ${text}`
    this.#addNotice(number, `${level === 'warn' ? 'warning' : 'error'}: ${text}`, topic)
  }

  /**
   * Returns the new lines for the user: the output of each script in one piece, then warnings and errors. A warning
   * that several members logged is one line, and a member's repeated warning is left out.
   */
  takeLines(): string[] {
    const output = this.#members.flatMap(({ number, name }) =>
      this.#logOf(number)
        .output.splice(0)
        .map((line) => `${name} | ${line}`),
    )
    const notices = [...this.#notices].map(([text, numbers]) => {
      const who = numbers.sort((a, b) => a - b).join(', ')
      return `${numbers.length === 1 ? 'member' : 'members'} ${who}: ${text}`
    })
    this.#notices.clear()
    return [...output, ...notices]
  }

  /** Returns the error with which the member's daemon ended; empty if it printed none. */
  errorOf({ number }: Named): string {
    return this.#logOf(number).error.join('\n')
  }

  /** Returns the failures of the member's script since it last trained. */
  scriptFailuresOf({ number }: Named): readonly string[] {
    return this.#logOf(number).failures
  }

  #addNotice(number: number, text: string, topic: string): void {
    const waiting = this.#notices.get(text)
    if (waiting?.includes(number) ?? this.#seen.has(topic)) return
    if (this.#seen.size >= maxRemembered) this.#seen.clear()
    this.#seen.add(topic)
    this.#notices.set(text, [...(waiting ?? []), number])
  }

  /** Replaces peer ids with the members' names. */
  #readable(text: string): string {
    const named = this.#members.reduce((text, { peer, name }) => text.replaceAll(peer, name), text)
    return printable(named, maxLineLength)
  }

  #logOf(number: number): MemberLog {
    const log = this.#logs.get(number) ?? { output: [], error: [], failures: [] }
    this.#logs.set(number, log)
    return log
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
