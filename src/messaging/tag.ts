/**
 * The text form of tags, which peers send and sign: `step/phase/kind/round`, followed by `/o=origin` and `/p=part` if
 * the tag has these fields.
 */
import type { PeerId, Step, Tag, TagPattern } from './mesh.ts'

const grammar =
  /^(0|[1-9]\d{0,8})\/([a-z][a-z-]{0,15})\/([a-z][a-z-]{0,15})\/(0|[1-9]\d{0,3})(?:\/o=([A-Za-z0-9]{1,64}))?(?:\/p=(0|[1-9]\d{0,8}))?$/

/**
 * Maximum length of a tag's text. Longer texts are rejected before parsing. The longest valid tag has 127 characters.
 */
export const maxTagLength = 160

export function formatTag(tag: Tag): string {
  const origin = tag.origin === undefined ? '' : `/o=${tag.origin}`
  const part = tag.part === undefined ? '' : `/p=${tag.part}`
  return `${tag.step}/${tag.phase}/${tag.kind}/${tag.round}${origin}${part}`
}

/** The inverse of `formatTag`; undefined if `text` is not a tag. Each tag has exactly one text. */
export function parseTag(text: string): Tag | undefined {
  if (text.length > maxTagLength) return undefined
  const match = grammar.exec(text)
  if (match === null) return undefined
  const [, step, phase, kind, round, origin, part] = match
  return {
    step: Number(step) as Step,
    phase: phase as string,
    kind: kind as string,
    round: Number(round),
    ...(origin === undefined ? {} : { origin: origin as PeerId }),
    ...(part === undefined ? {} : { part: Number(part) }),
  }
}

export function matchesTag(pattern: TagPattern, tag: Tag): boolean {
  return (
    (pattern.step === undefined || pattern.step === tag.step) &&
    (pattern.phase === undefined || pattern.phase === tag.phase) &&
    (pattern.kind === undefined || pattern.kind === tag.kind) &&
    (pattern.round === undefined || pattern.round === tag.round) &&
    (pattern.origin === undefined || pattern.origin === tag.origin) &&
    (pattern.part === undefined || pattern.part === tag.part)
  )
}
