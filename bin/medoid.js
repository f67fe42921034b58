#!/usr/bin/env node
// Plain JavaScript that any Node can read, so that a Node which is too old is told so instead of failing on syntax.
// Without a listener, SIGUSR1 opens Node's debugger to every user of this machine.
process.on('SIGUSR1', () => {})
const [major, minor] = process.versions.node.split('.').map(Number)
if (major < 22 || (major === 22 && minor < 18)) {
  console.error(
    `medoid needs Node 22.18 or later, and this is ${process.versions.node}: see https://nodejs.org`,
  )
  process.exitCode = 2
} else {
  // The signal may have come while Node started.
  if (
    process.features.inspector &&
    !/--inspect(?!-port)/.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`)
  ) {
    const inspector = await import('node:inspector')
    if (inspector.url()) inspector.close()
  }
  // Node's thread pool decodes pictures. It has four threads unless this is set before its first job.
  const cores = (await import('node:os')).availableParallelism()
  if (cores > 4 && !process.env.UV_THREADPOOL_SIZE)
    process.env.UV_THREADPOOL_SIZE = String(Math.min(cores, 32))
  // Only a clone has sources. An installed package does not.
  const { existsSync } = await import('node:fs')
  if (existsSync(new URL('../src/cli.ts', import.meta.url))) {
    const { isBuildCurrent } = await import('../scripts/source-digest.js')
    if (!isBuildCurrent())
      console.error(
        'WARNING: medoid runs dist/, which lacks the latest changes in src/.\n' +
          'Run `npm run build`, or run the sources with `npx node src/cli.ts`.\n',
      )
  }
  await import('../dist/cli.js')
}
