import { hasIdentity } from '../../daemon/state/key-place.ts'
import { founderDirectory } from '../../settings/choices.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import type { Rehearsal } from './run-rehearsal.ts'

type Suggestion = readonly [purpose: string, words: readonly string[]]

/** A command has a line of its own, because interactive zsh would take a comment for arguments. */
const nextLines = (...suggestions: readonly Suggestion[]): string[] => [
  '',
  ...suggestions.flatMap(([purpose, words], i) => [
    `${i === 0 ? 'Next,' : 'Or'} ${purpose}:`,
    `  ${medoidCommand(...words)}`,
  ]),
]

/** @param rule the rule that the demo has used */
export function nextAfterDemo(rule: string): string[] {
  const undefended = ['--rule', 'average', '--model-rule', 'average', '--attack', 'ipm']
  return nextLines(
    rule === 'average'
      ? ['try the default defence', ['demo']]
      : ['try plain averaging', ['demo', ...undefended]],
    [
      'train your own script under LEARN, as the tutorial docs/start/typescript.md shows',
      ['init', 'swarm.yaml', '--script', '--learn', 'mda'],
    ],
  )
}

/**
 * Suggests the command that starts the real swarm, with the founder's options of the rehearsal.
 *
 * @param file the swarm file
 * @param hasOverrides whether the rehearsal had settings that the file lacks
 */
export function nextAfterRehearsal(
  { swarm, datasets, trainer, trainerTimeout, minCount, ruleFile, outsideProof }: Rehearsal,
  file: string,
  hasOverrides: boolean,
): string[] {
  const condition = hasOverrides ? ', once the file has the values of --set' : ''
  const unproven = outsideProof ? ['--outside-proof'] : []
  // A real run spends the privacy budget for ever, so its command must not be pasted unread.
  if (swarm.settings.privacy !== undefined)
    return nextLines([`see what a real run costs in privacy${condition}`, ['check', file, ...unproven]])
  // Only the user knows where `init --data` has put the founder's key.
  const hasKey = hasIdentity(founderDirectory)
  const placeholder = hasKey ? '' : '; for DIRECTORY, put the --data of init'
  const options = Object.entries({
    '--data': hasKey ? undefined : 'DIRECTORY',
    '--dataset': datasets[0],
    '--trainer': trainer,
    '--trainer-timeout': trainerTimeout,
    '--min-count': minCount,
    '--rule': ruleFile,
  }).flatMap(([option, value]) => (value === undefined ? [] : [option, `${value}`]))
  return nextLines([
    `start the real swarm${condition}${placeholder}`,
    ['up', '--swarm', file, ...options, ...unproven],
  ])
}
