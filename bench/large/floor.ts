/** The least that one member's round can cost on this machine, in processor seconds. */
import { execFileSync } from 'node:child_process'
import { createCipheriv, createHash } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { updateBytes } from '../../src/protocols/local-steps/updates.ts'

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

/** Returns the parts of the floor, and apart from them the cost of the positions' digests. Needs a C compiler, `cc`. */
export function measureFloor(d: number, n: number, directory: string) {
  const program = join(directory, 'floor')
  execFileSync('cc', ['-O3', '-march=native', '-ffast-math', pathOf('floor.c'), '-o', program, '-lm'])
  const piece = Buffer.alloc(2 ** 16, 1)
  const inPieces = (bytes: number, take: (piece: Buffer) => void) =>
    cpuSeconds(() => {
      for (let done = 0; done < bytes; done += piece.length) take(piece)
    })
  const update = updateBytes(d, { bits: 4 })
  const cipher = createCipheriv('chacha20-poly1305', Buffer.alloc(32), Buffer.alloc(12), {
    authTagLength: 16,
  })
  const hash = createHash('sha256')
  const [model, path] = [Buffer.alloc(4 * d, 1), join(directory, 'saved')]
  const save = () => {
    writeFileSync(path, model, { flush: true })
    rmSync(path)
  }
  return {
    parts: {
      arithmetic: Number.parseFloat(execFileSync(program, [`${d}`, `${n}`], { encoding: 'utf8' })),
      cipher: inPieces(2 * (n - 1) * update, (piece) => cipher.update(piece)),
      'digests of updates': inPieces(n * update, (piece) => hash.update(piece)),
      'half a save': cpuSeconds(save) / 2,
    },
    positionDigests: inPieces(n * 4 * d, (piece) => hash.update(piece)),
  }
}

/** @param python an interpreter that has PyTorch */
export function measureGloo(d: number, n: number, python: string): number {
  const output = execFileSync(python, [pathOf('gloo.py'), `${d}`, `${n}`], { encoding: 'utf8' })
  return Number(/seconds: ([\d.e-]+)/.exec(output)?.[1])
}
