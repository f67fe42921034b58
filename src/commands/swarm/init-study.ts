/** `medoid init --study`: creates a commented study file and the founder's key. */
import { existsSync } from 'node:fs'
import { daemonError } from '../../daemon/errors.ts'
import { keyPath, makeStateDirectory, writingDirectory } from '../../daemon/state/state-directory.ts'
import { checkPrivateSettings } from '../../daemon/swarm/private-swarm.ts'
import { readOrCreateIdentity } from '../../peer/identity.ts'
import { formatStudyFile } from '../../study/format-study-file.ts'
import { completeTerms, parseStudyFile } from '../../study/study-file.ts'
import { shortStanding } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { studyDirectory } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { applyAssignments, parseAssignment } from '../shared/options.ts'
import { admitOnly, badAdmission, type InitFlags, newSwarm } from './init.ts'
import { defaultEpsilon } from './private-defaults.ts'

export interface InitStudyFlags extends InitFlags {
  readonly study?: boolean
  /** Assignments such as `seed=[1, 2]`, for `study.vary`. */
  readonly vary: readonly string[]
}

const isTerm = (assignment: string) => assignment.startsWith('study.')

/** @throws SWARM_*, COMMAND_BAD_OPTION */
export async function initStudy(flags: InitStudyFlags, print: (line: string) => void): Promise<void> {
  const { file, admit, set, data = studyDirectory } = flags
  const missing = (option: string, allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option, value: 'missing', allowed })
  if (!flags.study) throw missing('--study', 'given along with --vary')
  if (admit === undefined)
    throw missing('--admit', `the ids that medoid key --data ${studyDirectory} prints at the other sites`)
  if (existsSync(file)) throw daemonError({ code: 'SWARM_FILE_EXISTS', path: file })
  const assignments = [
    ...(flags.private ? [`privacy.epsilon=${defaultEpsilon}`] : []),
    ...admitOnly([...new Set(admit)]),
    ...set.filter((text) => !isTerm(text)),
  ]
  const swarm = newSwarm(assignments, flags.records)
  checkPrivateSettings(swarm)
  const varied = flags.vary.map((text) => parseAssignment(text, 'seed=[1, 2]'))
  const vary = Object.fromEntries(varied.map(({ name, value }) => [name, value]))

  await makeStateDirectory(data)
  const { peer: founder } = await writingDirectory(data, () => readOrCreateIdentity(keyPath(data)))
  if (admit.includes(founder)) throw badAdmission(founder)
  const terms = completeTerms(applyAssignments(set.filter(isTerm), { study: { founder, vary } }).study)
  const stated = assignments.map((text) => parseAssignment(text, 'n=7').name)
  const study = parseStudyFile(formatStudyFile(swarm.settings, terms, stated))
  await writeFileAtomic(file, study.text, { create: true })

  const { standing, sentence } = swarm.protocol.assess(swarm.plan)
  const options = [
    ...['--code', 'FOLDER', '--trainer', 'python train.py', '--listen', '/ip4/0.0.0.0/tcp/4001'],
    ...(flags.data === undefined ? [] : ['--data', data]),
    ...(swarm.settings.privacy === undefined ? [] : ['--dataset', 'PATH', '--budget', 'EPSILON']),
  ]
  print(`study file   ${file} (check its section study, and send it to all sites along with the script)`)
  print(`key          ${keyPath(data)} (the founder's identity: back it up, and keep it secret)`)
  print(`founder      ${founder}`)
  print(standing === 'proven' ? `proof        ${shortStanding(sentence, false)}` : `no proof     ${sentence}`)
  print(`next         ${medoidCommand('study', 'up', file, ...options)}`)
}
