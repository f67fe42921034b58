/** Runs the programs that install an engine. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** Runs a program. If it fails, throws the first error that it printed. */
export async function runInstaller(
  program: string,
  parameters: readonly string[],
  cwd: string,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  const child = spawn(program, parameters, { cwd, env, signal, stdio: ['ignore', 'ignore', 'pipe'] })
  let output = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-65_536)
  })
  const [code, killedBy] = await once(child, 'close')
  if (code === 0) return
  const printed =
    /^(?:npm error )?\w*Error(?: \[\w+\])?: (.+)$/m.exec(output) ??
    /^npm error (?!code|path)(.+)$/m.exec(output) ??
    /^(tar: .+|.+ error: .+)$/m.exec(output)
  throw new Error(printed?.[1] ?? `${program} ended with ${killedBy ?? `exit code ${code}`}`)
}
