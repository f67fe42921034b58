/** The option `--rule FILE` of `init`, `up` and `demo`. */

import { isScriptPath, readRuleFile } from '../../settings/script-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { sha256, toHex } from '../../util/digest.ts'
import type { OwnRuleCopy } from '../swarm-file/own-rule-setting.ts'

/**
 * Loads the rule that `--rule` names. Its id is a hash of the file's text, whatever its line endings.
 *
 * @throws COMMAND_BAD_OPTION, GAR_FILE_UNREADABLE, GAR_FILE_WITHOUT_RULE
 */
export async function readOwnRule(path: string): Promise<OwnRuleCopy> {
  if (!isScriptPath(path)) {
    const allowed = 'a file such as ./rule.ts. Choose a built-in rule with agreement.rule in the swarm file'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--rule', value: path, allowed })
  }
  const { rule, source } = await readRuleFile(path)
  return { rule, id: toHex(sha256(source.replaceAll('\r\n', '\n'))).slice(0, 32) }
}
