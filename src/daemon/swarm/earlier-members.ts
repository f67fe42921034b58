/**
 * Lets members of an earlier release join a founder whose swarm file is unchanged, or tells them to upgrade.
 *
 * Since c2db4067 a founder adds to the settings that it signs: `data.reading`, `scriptModel`, and roles for the tensors
 * of an ONNX file. Members of f7370257 cannot follow these additions, and a swarm without them reads data and treats
 * buffers in the earlier, worse way. So the founder leaves them out only if `ResolvedSwarm.oldestMember` asks for it.
 */
import { canonicalJson } from '../../util/digest.ts'
import { valueAt } from '../../util/settings-table.ts'
import { daemonError } from '../errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import { withReadingOf, withSignedReading } from './signed-reading.ts'
import { type SwarmSettings, settingRows } from './swarm-schema.ts'

/** The releases whose members can take part in a swarm of today. */
export type EarlierRelease = NonNullable<ResolvedSwarm['oldestMember']>

/** The longest signed description that both releases accept. */
const earlierMaxLength = 65_536

/** Returns something in the settings that neither release knows, if there is anything. */
function settingAfterBoth(settings: SwarmSettings): string | undefined {
  const { agreement, data, membership } = settings
  const rule = [agreement.rule, agreement.modelRule].find((text) => /\blenient\b/.test(text))
  if (rule !== undefined) return `the rule ${rule}`
  if (typeof settings.model === 'number' && settings.weights !== 'none') return 'weights with a script'
  if (settings.continues !== undefined) return 'continued runs'
  if (settings.modelFile.facts !== undefined) return 'the facts of weights'
  if (membership.sizes !== undefined) return 'membership.sizes'
  if (membership.names !== undefined) return 'membership.names'
  if (data.normalise === 'arrays') return 'data.normalise: arrays'
  return JSON.stringify(settings).length > earlierMaxLength ? 'settings of this length' : undefined
}

/** Whether a member of one of these releases could be in a swarm with these settings. */
export function admitsEarlierMembers(settings: SwarmSettings): boolean {
  return settingAfterBoth(settings) === undefined
}

/** Returns a setting that f7370257 does not know, if there is one. It had no optional settings. */
function laterSetting(settings: SwarmSettings): string | undefined {
  const { agreement, data } = settings
  const rule = [agreement.rule, agreement.modelRule].find((text) => /\b(?:clamp|fill|history)\b/.test(text))
  if (rule !== undefined) return `the rule ${rule}`
  // Reading 1 is signed by leaving it out.
  const stated = data.reading === undefined ? settings : withSignedReading(settings)
  const isSigned = (path: string) => valueAt(stated, path.split('.')) !== undefined
  const isOptional = (path: string, allowed: string | undefined, fallback: unknown) =>
    allowed === undefined ? path === 'privacy' || path === 'scriptModel' : fallback === undefined
  return (
    settingAfterBoth(settings) ??
    settingRows().find(({ path, allowed, fallback }) => isOptional(path, allowed, fallback) && isSigned(path))
      ?.path
  )
}

/** Returns the swarm as a founder signs it for members of `release`. @throws SWARM_BAD_VALUE */
export function forMembersOf(release: EarlierRelease, swarm: ResolvedSwarm): ResolvedSwarm {
  const isFirst = release === 'f7370257'
  const later = (isFirst ? laterSetting : settingAfterBoth)(swarm.settings)
  if (later === undefined) return { ...(isFirst ? withReadingOf({}, swarm) : swarm), oldestMember: release }
  const allowed = `a later release, because ${release} does not know ${later}`
  throw daemonError({ code: 'SWARM_BAD_VALUE', field: '--oldest-member', value: release, allowed })
}

/**
 * Returns the swarm for members of the release that wrote the swarm file `text`. So the file keeps the meaning and the
 * id that it had then. A file that a person wrote belongs to no release.
 */
export function forMembersOfFile(text: string, swarm: ResolvedSwarm): ResolvedSwarm {
  if (swarm.fileFormat === 'script-1' || laterSetting(swarm.settings) !== undefined) return swarm
  if (swarm.fileFormat === 'swarm-1') return forMembersOf('c2db4067', swarm)
  if (!/# (?:A swarm of medoid\.|Another value of any setting makes)/.test(text)) return swarm
  // medoid writes every setting that it knows, if only as a comment.
  return forMembersOf(/^[\s#]*scriptModel:/m.test(text) ? 'c2db4067' : 'f7370257', swarm)
}

/**
 * Both earlier releases refuse a description with this key in the section `data`, and print "There is no setting
 * data.<key>." They print no other words of a founder. They name the first unknown key, so it must sort before `reading`.
 */
const upgradeKey = "format in this medoid, which is older than the founder's. Upgrade medoid and join again"

/** Whether the founder's own additions would keep out members of f7370257, although they know all of its swarm file. */
export function needsUpgradeNotice({ settings, oldestMember, hasTensorRoles }: ResolvedSwarm): boolean {
  const { scriptModel, ...written } = settings
  if (oldestMember !== undefined || laterSetting(written) !== undefined) return false
  return hasTensorRoles === true || laterSetting(withSignedReading(settings)) !== undefined
}

export function withUpgradeNotice(description: string): string {
  const signed = JSON.parse(description)
  return canonicalJson({ ...signed, data: { ...signed.data, [upgradeKey]: true } })
}

/** Returns the description as `formatSwarmDescription` writes it. The text may come from another machine. */
export function withoutUpgradeNotice(description: string): string {
  return description.replace(`${JSON.stringify(upgradeKey)}:true,`, '')
}

/** Returns the line of the founder's log about members of earlier releases; undefined if there is nothing to choose. */
export function describeEarlierMembers(swarm: ResolvedSwarm, description: string): string | undefined {
  if (withoutUpgradeNotice(description) !== description)
    return 'members of medoid 0.2.0 and earlier are told to upgrade; a new swarm admits them with --oldest-member'
  const newest = settingAfterBoth(swarm.settings)
  if (newest !== undefined)
    return `members of medoid 0.2.0 and earlier must upgrade, because it does not know ${newest}`
  const later = laterSetting(withSignedReading(swarm.settings))
  if (later !== undefined)
    return `members of the release f7370257 must upgrade, because it does not know ${later}`
  const { task, model } = swarm.settings
  if (swarm.oldestMember !== 'f7370257' || (task.data !== 'own' && typeof model !== 'number'))
    return undefined
  return 'this swarm reads data and treats buffers as the release f7370257 did, so its members can join; a new swarm gets the corrections with --oldest-member c2db4067'
}
