/** Looks up what the user has passed to `--set`, before any default applies. */

/** Returns the text of a setting's last assignment, if it has one. */
export type GivenValue = (name: string) => string | undefined

export function givenIn(set: readonly string[]): GivenValue {
  return (name) => set.findLast((text) => text.startsWith(`${name}=`))?.slice(name.length + 1)
}
