import { readFileSync } from 'node:fs'

/** Returns the digest for `medoid verify --roster`. A test has started the members itself, and so can trust their record. */
export const rosterIn = (record: string): string => JSON.parse(readFileSync(record, 'utf8')).roster
