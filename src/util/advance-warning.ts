/** The abort reason when a scheduler announces a time limit (SIGUSR2). Unlike after Ctrl-C, nobody waits for the exit. */
export const advanceWarning = new DOMException('This operation was aborted', 'AbortError')
