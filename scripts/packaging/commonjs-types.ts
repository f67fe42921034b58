/**
 * Writes the declarations that a CommonJS program gets for `medoid/client`. Node.js can `require` the ES module itself,
 * but TypeScript's `module: node16` refuses that, unless the declarations are those of CommonJS.
 */
import { writeFileSync } from 'node:fs'

const dist = new URL('../../dist/', import.meta.url)

/** Call it after the client's bundle is built. */
export async function writeCommonJsTypes(): Promise<void> {
  const values = Object.keys(await import(new URL('client.js', dist).href))
  const client = "'./client.js' with { 'resolution-mode': 'import' }"
  const lines = [
    `import type * as client from ${client}`,
    `export type * from ${client}`,
    ...values.map((name) => `export declare const ${name}: typeof client.${name}`),
  ]
  writeFileSync(new URL('client.d.cts', dist), `${lines.join('\n')}\n`)
}
