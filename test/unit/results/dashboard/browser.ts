/** Starts a real browser for tests: the Chromium that comes with the npm package, with the libraries beside it. */
import { readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Browser, chromium as playwright } from 'playwright-core'

/** Starts Chromium. The caller closes it. */
export async function startBrowser(): Promise<Browser> {
  // The package brings the libraries that a bare machine lacks, and uses them if it thinks that it runs on Lambda.
  process.env.AWS_EXECUTION_ENV ??= 'AWS_Lambda_nodejs22.x'
  const { default: chromium } = await import('@sparticuz/chromium')
  const executablePath = await chromium.executablePath()
  await useUnpackedFonts()
  return playwright.launch({
    args: ['--no-sandbox', '--no-zygote', '--disable-gpu'],
    executablePath,
    headless: true,
  })
}

/** The package unpacks its fonts into `TMPDIR`, but looks for them in /tmp. Without any font, Chromium crashes. */
async function useUnpackedFonts(): Promise<void> {
  const directory = join(tmpdir(), 'fonts')
  const path = join(directory, 'fonts.conf')
  const config = await readFile(path, 'utf8')
  await writeFile(path, config.replace('<dir>/tmp/fonts</dir>', `<dir>${directory}</dir>`))
}
