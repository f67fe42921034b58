/** `medoid install`: adds an engine for a graphics card to this installation. */
import { type AddedEngine, engineDirectory } from '../../model/engines/added-engines.ts'
import { installEngine } from '../../model/engines/install-engine.ts'
import { describeMissingSoftware, tensorflowNeeds } from '../../model/engines/missing-software.ts'
import { medoidCommand } from '../../util/shell-command.ts'

/** @throws MODEL_ENGINE_NOT_ADDED */
export async function install(
  engine: AddedEngine,
  print: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  print(`Installing ${engine} in ${engineDirectory(engine)}. The download has several hundred MB.`)
  print((await installEngine(engine, signal)) ? 'Installed.' : 'It is already installed.')
  const missing = describeMissingSoftware(engine)
  if (missing !== undefined) print(`warning: ${missing}.`)
  if (engine === 'tensorflow') print(`It needs ${tensorflowNeeds}.`)
  print(`Check it with: ${medoidCommand('doctor', '--backend', engine)}`)
}
