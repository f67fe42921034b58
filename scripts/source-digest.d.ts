export function isBuildCurrent(): boolean
