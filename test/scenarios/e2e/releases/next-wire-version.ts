/** With `--import`, makes the sources of medoid speak the next wire version, as a later release does. */
import { registerHooks } from 'node:module'

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    if (!url.endsWith('/src/gossip/wire.ts')) return loaded
    return {
      ...loaded,
      source: `${loaded.source}`.replace('const wireVersion = ', 'const wireVersion = 1 + '),
    }
  },
})
