/** Tabs of a real browser, for tests of the dashboard. */
import assert from 'node:assert/strict'
import { after, type TestContext } from 'node:test'
import type { BrowserContextOptions, Page } from 'playwright-core'
import { startBrowser } from '../../unit/results/dashboard/browser.ts'

export const address = /http:\/\/127\.0\.0\.1:\d+\/[0-9a-f]{32}\//

type OpenTab = (t: TestContext, options?: BrowserContextOptions) => Promise<Page>

/** Starts a browser for the tests of one file. A test fails if a script in its tab throws. */
export async function useBrowser(): Promise<OpenTab> {
  const browser = await startBrowser()
  after(() => browser.close())
  return async (t, options = {}) => {
    const tab = await browser.newPage(options)
    const errors: Error[] = []
    tab.on('pageerror', (error) => errors.push(error))
    tab.setDefaultTimeout(240_000)
    t.after(async () => {
      await tab.close()
      assert.deepEqual(errors, [])
    })
    return tab
  }
}

export const waitForBadge = (tab: Page, text: string): Promise<void> =>
  tab.getByRole('status').filter({ hasText: text }).waitFor()
