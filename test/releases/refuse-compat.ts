/** With `node --import`, loading a file of src/compat fails. */
import { registerHooks } from 'node:module'

registerHooks({
  load(url, context, load) {
    if (url.includes('/src/compat/')) throw new Error(`${url} was loaded`)
    return load(url, context)
  },
})
