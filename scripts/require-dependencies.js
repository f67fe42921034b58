// Runs first in `prepare`. For `npm install --global git+...`, npm prepares a clone without installing its dependencies.
import { existsSync } from 'node:fs'

if (!existsSync(new URL('../node_modules/esbuild', import.meta.url))) {
  console.error(`medoid cannot be built, because its build tools are not installed.
npm leaves them out with --omit=dev, and when it installs a git URL or a folder with --global.
With --global, it may also have removed an earlier installation of medoid. In a clone, run:

    npm ci
    npm pack
    npm install --global ./medoid-0.14.0.tgz
`)
  process.exit(1)
}
