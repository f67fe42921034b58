/** Rewords one of medoid's own phrases, which programs may read in the status. It must contain no user's text. */
export const inPlainWords = (text: string): string =>
  text
    .replace('two different messages under one tag', 'two conflicting versions of one message')
    .replace('under a tag', 'of a kind')
    .replace('its tag', 'the protocol')
    .replace(/, in its message .*/, '')
    .replaceAll('a vector', 'an update')
    .replaceAll('vector', 'update')
