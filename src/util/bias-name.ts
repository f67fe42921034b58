/** A bias often has one sign by chance, so that sign is no evidence of a constraint. */
export const isBiasName = (name: string): boolean => /bias|intercept|(?:^|[./])b\d*$/i.test(name)
