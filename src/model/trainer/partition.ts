import type { ScriptRunFacts } from './messages.ts'

/** Returns the partition that both clients derive from these facts, counted from 1. */
export function partitionOf({
  member,
  members,
  shares = '',
}: Pick<ScriptRunFacts, 'member' | 'members' | 'shares'>): number {
  const position = shares.split(' ').map(Number).indexOf(member)
  return ((position === -1 ? member - 1 : position) % members) + 1
}
