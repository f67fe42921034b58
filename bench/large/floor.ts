/** The least that one member's round can cost on this machine, in processor seconds. */
import { execFileSync } from 'node:child_process'
import { createCipheriv, createHash } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseRule } from '../../src/gar/pipeline.ts'
import { updateBytes } from '../../src/protocols/local-steps/updates/updates.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))

/** The least of three runs. */
function cpuSeconds(work: () => void): number {
  const once = () => {
    const start = process.cpuUsage()
    work()
    const { user, system } = process.cpuUsage(start)
    return (user + system) / 1e6
  }
  return Math.min(once(), once(), once())
}

/** Returns the CPU seconds of passing `bytes` to `take`, in pieces of the size of a Noise message. */
function inPieces(bytes: number, take: (piece: Buffer) => void): number {
  const piece = Buffer.alloc(2 ** 16, 1)
  return cpuSeconds(() => {
    for (let done = 0; done < bytes; done += piece.length) take(piece)
  })
}

function cipherSeconds(bytes: number): number {
  const cipher = createCipheriv('chacha20-poly1305', Buffer.alloc(32), Buffer.alloc(12), {
    authTagLength: 16,
  })
  return inPieces(bytes, (piece) => cipher.update(piece))
}

function hashSeconds(bytes: number): number {
  const hash = createHash('sha256')
  return inPieces(bytes, (piece) => hash.update(piece))
}

/** Returns the parts of the floor, and apart from them the cost of the positions' digests. Needs a C compiler, `cc`. */
export function measureFloor(d: number, n: number, directory: string) {
  const program = join(directory, 'floor')
  execFileSync('cc', ['-O3', '-march=native', '-ffast-math', pathOf('floor.c'), '-o', program, '-lm'])
  const update = updateBytes(d, { bits: 4 })
  const [model, path] = [Buffer.alloc(4 * d, 1), join(directory, 'saved')]
  const save = () => {
    writeFileSync(path, model, { flush: true })
    rmSync(path)
  }
  return {
    parts: {
      arithmetic: Number.parseFloat(execFileSync(program, [`${d}`, `${n}`], { encoding: 'utf8' })),
      cipher: cipherSeconds(2 * (n - 1) * update),
      'digests of updates': hashSeconds(n * update),
      'half a save': cpuSeconds(save) / 2,
    },
    positionDigests: hashSeconds(n * 4 * d),
  }
}

/** Returns the parts of the floor of LEARN's step, if all members' models are equal. */
export function measureLearnFloor(d: number, n: number, f: number, rules: readonly string[]) {
  const vectors = Array.from({ length: n }, () => new Float32Array(d).map(Math.random))
  const into = new Float32Array(d)
  return {
    hashing: hashSeconds((n + 1) * 4 * d),
    cipher: cipherSeconds(2 * (n - 1) * 4 * d),
    rules: cpuSeconds(() => {
      for (const rule of rules) parseRule(rule).aggregate(vectors, f, {}, into)
    }),
  }
}

/** @param python an interpreter that has PyTorch */
export function measureGloo(
  d: number,
  n: number,
  python: string,
  task: 'all_reduce' | 'all_gather' | 'median',
): number {
  const output = execFileSync(python, [pathOf('gloo.py'), `${d}`, `${n}`, task], { encoding: 'utf8' })
  return Number(/seconds: ([\d.e-]+)/.exec(output)?.[1])
}
