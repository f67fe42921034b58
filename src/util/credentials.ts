/**
 * Hides credentials in text that is printed, logged or sent for help. It knows them by their place, as in a URL or after
 * `--password`, and then hides the same value wherever else it stands.
 */

const hidden = '***'

/** A shorter value is hidden only in its place, because it may also be an ordinary word or number. */
const minKnownLength = 8

/** These words name the tokens of a language model. Each must be a whole word, unlike in `splunk_token`. */
const kindOfToken = '(?<![a-z])(?:pad|[bes]os|eo[dt]|unk|sep|cls|mask|start|stop|end|special|per|next)'

/** How the name of a credential ends. */
const name = String.raw`(?:pass(?:word|wd|phrase)|(?<=[_-])pass|(?<=;|--|sql_)pwd|secret|(?:api|access|secret|private|account|wandb)[_-]?key|(?<!${kindOfToken}[ _-]|\w/)token)`

/** A word, or the inside of quotes. `quoteWord` writes a quote as `'\''`. */
const value = String.raw`(?:'\\''|['"])?(?<secret>(?<=')[^'\n]+|(?<=")[^"\n]+|[^\s'"-][^\s'"]*)`

/** A user with a password, a token, or only a name. */
const userInfo = /(?::\/\/|_proxy=['"]?)(?<secret>(?:(?!",)[^\s/]){1,2048})(?=@)/gi

/** A small number after a name such as `loss_token` or `forward_pass` is a measurement. */
const noMeasurement = String.raw`(?!(?<=(?:token|pass)[= ])\d{1,3}(?:\.\d+)?(?:m?s)?,?(?:\s|$))`

/** Each match ends with its secret. Lengths are bounded where a long line could otherwise take quadratic time. */
const places = [
  // Node.js quotes such a URL whole, and logs of earlier releases have it.
  /Invalid proxy URL: (?<secret>.+?)(?=\. Check the address|$)/gm,
  // A password that lacks its escapes may contain any character. A port, and the end of a JSON string, are none.
  /:\/\/[^\s/:"]{0,256}:(?!\d{1,5}\/)(?<secret>(?:(?!",)\S){1,2048})(?=@)/g,
  userInfo,
  /[?&](?:[\w-]{0,32}(?:signature|credential)|sig|key|auth|jwt)=(?<secret>[^\s&'"]+)/gi,
  // The address of the page.
  /:\/\/(?:127\.0\.0\.1|localhost):\d+\/(?<secret>[0-9a-f]{32})/g,
  /authorization['"]?: ['"]?(?:basic|bearer|token) (?<secret>[^\s'"]+)/gi,
  new RegExp(
    String.raw`(?:${name}(?:=|['"]: ?(?=['"]))|--[\w-]{0,64}${name}(?: +|['"], ))${noMeasurement}${value}`,
    'gi',
  ),
]

/** Returns a function that hides credentials. Those that it finds in `sources`, it hides in any place. */
export function credentialFilter(sources: readonly string[]): (text: string) => string {
  const found = sources.flatMap((text) =>
    places.flatMap((place) =>
      [...text.matchAll(place)]
        .map(({ groups }) => groups?.secret ?? '')
        .filter((one) => place !== userInfo || !/^[\w.-]{1,19}$/.test(one)),
    ),
  )
  const known = [...new Set(found)]
    .filter(({ length }) => length >= minKnownLength)
    .sort((a, b) => b.length - a.length)
  const hideEnd = (match: string, secret: string) => match.slice(0, -secret.length) + hidden
  return (text) =>
    places.reduce(
      (rest, place) => rest.replace(place, hideEnd),
      known.reduce((rest, secret) => rest.replaceAll(secret, hidden), text),
    )
}

let ofProcess: ((text: string) => string) | undefined

/** Hides credentials, among them those in the arguments and the environment of this process. */
export function withoutCredentials(text: string): string {
  ofProcess ??= credentialFilter([
    ...process.argv,
    ...Object.entries(process.env).map((one) => one.join('=')),
  ])
  return ofProcess(text)
}
