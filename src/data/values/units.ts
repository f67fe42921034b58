/** Recognises the unit after a number, as in `12 mg` or `5.4 mmol/l`. */

const metric = '(?:[kdcmµμunpf]?(?:g|l|mol|eq|iu|gy|sv|bq|pa|hz|m[23²³]?)|[kmµμu]u|[mµμun]s|[km]v|k?cal|kj)'
const time = '(?:sec(?:ond)?s?|min(?:ute)?s?|h|hrs?|hours?|days?|wks?|weeks?|mos?|months?|y|yrs?|years?)'
const other =
  '(?:mm ?hg|cm ?h2o|bpm|lbs?|oz|ft|inch(?:es)?|cc|units?|cells|° ?[cf]?|usd|eur|gbp|chf|[%‰$€£¥])'
const unit = `(?:${metric}|${time}|${other})`
/** Directly after a number, these letters may as well mark a stage, such as 4d or 4S. */
const letter = '[dsu]'
const divisor = ` ?/ ?(?:[\\d.]+ ?)?(?:${unit}|${letter})`

const unitPattern = new RegExp(
  `^(?:(?: ?${unit}| ${letter})(?:${divisor})*| ?${letter}?(?:${divisor})+)$`,
  'i',
)

/** @param text what follows a number, with the space before it */
export const isUnit = (text: string): boolean => unitPattern.test(text)

/** Returns the text that the spellings of a unit share, such as `µg` and `ug`, or `yr` and `years`. */
export function unitKey(text: string): string {
  return text
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(' ', '')
    .replaceAll('μ', 'u')
    .replaceAll(
      /\b(?:(y)(?:ea)?r|(h)(?:ou)?r|(d)ay|(w)(?:ee)?k|(mo)(?:nth)?|(min)(?:ute)?|(s)ec(?:ond)?|(lb)|(u)nit)s?\b/g,
      '$1$2$3$4$5$6$7$8$9',
    )
}
