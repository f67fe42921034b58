/** One small table, in the forms in which people save it. */
import { gzipSync } from 'node:zlib'
import type { Files } from '../saved-files.ts'

export const header = 'age,crp,ward,outcome'
export const rows = ['61,3.5,east,Grün', '47,12,west,Grän', '55,0.25,east,Grün', '70,8,west,Grän']
export const right = [
  [61, 3.5, 1, 'Grün'],
  [47, 12, 2, 'Grän'],
  [55, 0.25, 1, 'Grün'],
  [70, 8, 2, 'Grän'],
]
export const lines = (...parts: (string | string[])[]) => `${parts.flat().join('\n')}\n`
export const clean = lines(header, rows)
export const tabbed = clean.replaceAll(',', '\t')
export const csv = (content: string | Uint8Array): Files => ({ 'a.csv': content })

/** Each form, and what the check must say about it. */
export const forms: Record<string, readonly [Files, RegExp?]> = {
  'a byte order mark': [csv(`\ufeff${clean}`)],
  'tabs in a .txt file': [{ 'a.txt': tabbed }],
  'mixed line ends': [csv(`${header}\r\n${rows[0]}\n${rows[1]}\r${rows[2]}\r\n${rows[3]}`)],
  'blank lines': [csv(lines('', header, rows.slice(0, 2), '   ', ',,,', rows.slice(2), ',,,', ''))],
  'a rule below the header': [csv(lines(header, '---,---,---,---', rows))],
  'a repeated header': [csv(lines(header, rows.slice(0, 2), header, rows.slice(2)))],
  'a title': [csv(lines('Study 7, autumn', '', header, rows)), /left out: "line 1: Study 7 autumn"/],
  'a padded title': [csv(lines('Study 7,,,', ',,,', header, rows)), /"line 1: Study 7"/],
  'details of the export': [csv(lines('Site,Bonn', 'Target,outcome', header, rows)), /2 in all/],
  'groups above the header': [csv(lines('Patient,Lab,Stay,Result', header, rows)), /line 1: Patient/],
  'a row of units': [csv(lines(header, 'years,mg/l,,', rows)), /line 2: years mg\/l/],
  'dashes for units': [csv(lines(header, '-,-,,', rows)), /line 2/],
  'a total and a note': [csv(lines(header, rows, 'Total,23.75,,', 'Source: registry')), /2 in all/],
  'sep=': [csv(`sep=;\n${clean.replaceAll(',', ';')}`)],
  'semicolons and decimal commas': [csv(clean.replaceAll(',', ';').replaceAll('.', ','))],
  'tabs and decimal commas': [{ 'a.tsv': tabbed.replaceAll('.', ',') }],
  'quoted decimal commas': [csv(clean.replace('3.5', '"3,5"').replace('0.25', '"2,5e-01"'))],
  'a space before a quote': [csv(clean.replaceAll(',east', ', "east"'))],
  'a separator at the end of each row': [
    csv(
      lines(
        header,
        rows.map((row) => `${row},`),
      ),
    ),
  ],
  'empty columns around the table': [csv(lines([header, ...rows].map((row) => `,${row},,`)))],
  'capitals in the header': [csv(lines('age,crp,ward, OUTCOME ', rows))],
  'runs of spaces in a .dat file': [{ 'a.dat': clean.replaceAll(',', '   ') }],
  "Excel's lock file beside it": [{ 'a.csv': clean, '~$a.csv': 'locked', 'Thumbs.db': '' }],
  'a code book beside it': [
    { 'a.csv': clean, 'codes.csv': 'name,unit\nage,years\n' },
    /left out: codes\.csv/,
  ],
  "pandas' index": [
    csv(
      lines(
        `,${header}`,
        rows.map((row, i) => `${i},${row}`),
      ),
    ),
    /row index/,
  ],
  "pandas' index, saved twice": [
    csv(
      lines(
        `Unnamed: 0,${header}`,
        rows.map((row, i) => `${i},${row}`),
      ),
    ),
    /row index/,
  ],
  "R's row names": [
    csv(
      lines(
        header,
        rows.map((row, i) => `"${i + 1}",${row}`),
      ),
    ),
    /row index/,
  ],
  'a repeated header in capitals': [
    csv(lines(header, rows.slice(0, 2), header.toUpperCase(), rows.slice(2))),
  ],
  "DOS's mark at the end": [csv(`${clean.trim()}\x1a`)],
  'a Markdown fence': [csv(lines('```csv', header, rows, '```')), /2 in all/],
  'a name in capitals': [{ 'A.CSV': clean }],
  gzip: [{ 'a.csv.gz': gzipSync(clean) }],
  'spaces around values': [csv(clean.replaceAll(',', ' , '))],
  'a value in capitals': [csv(clean.replace('0.25,east,Grün', '0.25,EAST,GRÜN')), /"east" = "EAST"/],
  'a full stop after a value': [
    csv(clean.replace('0.25,east,Grün', '0.25,east.,Grün.')),
    /"Grün" = "Grün\."/,
  ],
  'a value in NFD': [csv(clean.replace('0.25,east,Grün', '0.25,east,Gru\u0308n'))],
  'full-width letters': [csv(clean.replace('0.25,east,Grün', '0.25,ｅａｓｔ,Ｇｒüｎ')), /several spellings/],
  'full-width digits': [csv(clean.replace('3.5', '３.５').replace('47', '４７'))],
  'units after the numbers': [
    csv(clean.replaceAll(/(?=,east|,west)/g, ' mg/l')),
    /"crp" has 4 values with a bound or a unit/,
  ],
  'JSON Lines': [
    {
      'a.jsonl': lines(
        right.map(([age, crp, ward, outcome]) =>
          JSON.stringify({ age, crp, ward: ward === 1 ? 'east' : 'west', outcome }),
        ),
      ),
    },
  ],
  'two files whose headers differ in case': [
    { 'a.csv': lines(header, rows.slice(0, 2)), 'b.csv': lines(header.toUpperCase(), rows.slice(2)) },
  ],
}
