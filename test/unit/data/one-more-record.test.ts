/**
 * One more record, however odd, gets a private member's data refused, or leaves the tensor, the patient and the side of
 * every other record as they were. Each test also reads without isolation, which must break this.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { type Random, seededRandom } from '../../../src/util/prng.ts'
import { floatArray, greyPicture, type PrivateSample, readPrivately } from './private-files.ts'
import { type Files, type Settings, save } from './saved-files.ts'

interface Neighbours {
  readonly without: Files
  readonly with: Files
  readonly settings: Settings
  /** The most samples that the record has. */
  readonly size: number
  /** The file that `--dataset` names. @default the folder */
  readonly given?: string
}

const picker =
  (random: Random) =>
  <T>(...values: T[]) =>
    values[random.below(values.length)] as T
const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))

/** Whether `after` has all of `before`, and besides only some samples of one new patient. */
function addsOneRecord(
  before: readonly PrivateSample[],
  after: readonly PrivateSample[],
  size: number,
): boolean {
  const added = after.map((sample) => JSON.stringify(sample))
  for (const sample of before) {
    const at = added.indexOf(JSON.stringify(sample))
    if (at === -1) return false
    added.splice(at, 1)
  }
  const units = new Set(added.flatMap((text) => JSON.parse(text).unit ?? []))
  return added.length <= size && units.size <= 1 && !before.some(({ unit }) => units.has(unit))
}

async function holds(name: string, cases: number, make: (random: Random) => Neighbours): Promise<void> {
  const seen = { compared: 0, refused: 0, brokenWithoutIsolation: 0 }
  for (let seed = 0; seed < cases; seed++) {
    const { settings, size, given = '', ...sets } = make(seededRandom(seed, name))
    const paths = [join(await save(sets.without), given), join(await save(sets.with), given)]
    const compare = async (isolated: boolean) => {
      try {
        const [before = [], after = []] = await Promise.all(
          paths.map((path) => readPrivately(path, settings, isolated)),
        )
        return addsOneRecord(before, after, size)
      } catch (error) {
        if (isCodedError(error) && error.code.startsWith('DATA_')) return undefined
        throw error
      }
    }
    const result = await compare(true)
    assert.notEqual(
      result,
      false,
      `seed ${seed}: ${JSON.stringify(settings)}\n${Object.entries(sets.with).join('\n').slice(0, 2000)}`,
    )
    seen[result ? 'compared' : 'refused'] += 1
    if (seen.brokenWithoutIsolation < 3 && (await compare(false)) === false) seen.brokenWithoutIsolation += 1
  }
  assert.ok(seen.compared > cases / 4 && seen.brokenWithoutIsolation === 3, JSON.stringify(seen))
}

const oddCells = [
  ...[
    '1,02',
    '1.02',
    '1.234,5',
    '1,234.5',
    '2.500',
    '2,500',
    '12 mg',
    '<5',
    '2024-01-02',
    '1e99',
    'NA',
    '-',
    '',
  ],
  ...[
    'test',
    'train',
    'dev',
    'Total',
    '# note',
    'a b c d',
    'dose',
    'ward',
    'outcome',
    'ILL',
    'Süd',
    'юг',
    'sep=;',
  ],
  ...['"', '"open', 'closed"', ';;;;;;', '\t\t\t\t\t', '|', ',,', '\0'.repeat(900), '\ufeff'],
]

function tables(random: Random): Neighbours {
  const pick = picker(random)
  const [separator, mark] = pick([',', '.'], [',', '.'], [';', ','], [';', '.'], ['\t', ','], ['|', '.'])
  const format = pick('csv', 'csv', 'csv', 'headerless', 'jsonl', 'files', 'dat')
  const extra = pick('note', 'note', 'split', 'cohort', 'is_test')
  const extras =
    extra === 'is_test'
      ? pick(['0'], ['0', '0', '1'])
      : pick([''], [''], ['5"'], ['5"'], ['train'], ['train', 'test'])
  const header = ['dose', 'ward', 'outcome', 'patient', extra]
  const isGrouped = format === 'files' || pick(true, false)
  const rows = times(pick(3, 12, 24), (i) => [
    pick(`1${mark}00${i % 3}`, `1${mark}00${i % 3}`, pick('2', '', 'NA')),
    pick('east', 'Süd', 'юг'),
    pick('ill', 'well'),
    `p${i >> 1}`,
    pick(...extras),
  ])
  const added = times(isGrouped ? pick(1, 3) : 1, () =>
    pick(header.toReversed(), ...times(9, () => rows[0] ?? [])).map((cell, place) =>
      place === 3
        ? pick('new', 'new', 'new', '', 'unknown')
        : pick(
            cell,
            cell,
            cell,
            pick(...oddCells),
            place === 0 ? pick('1,5', '1.5') : place === 4 ? 'test' : cell,
          ),
    ),
  )
  const quoted = (cell: string) => (cell.includes(separator) && random.uniform() < 0.8 ? `"${cell}"` : cell)
  const lineOf = (cells: readonly string[], names = header) =>
    format === 'jsonl'
      ? JSON.stringify(Object.fromEntries(cells.map((cell, i) => [names[i], cell])))
      : cells.map(quoted).join(separator)
  const spelled = format === 'jsonl' ? pick(header, header.with(0, 'Dose')) : header
  const own = rows.map((row) => Buffer.from(`${lineOf(row, spelled)}\n`))
  const encoding = pick('utf8', 'utf8', 'utf8', 'utf8', 'latin1', 'latin1', 'latin1', 'utf16le' as const)
  const others = added.map((row) => Buffer.from(`${lineOf(row)}\n`, row.includes('юг') ? 'utf8' : encoding))
  const top =
    format === 'headerless' || format === 'jsonl'
      ? []
      : [Buffer.from(`${pick('', '', 'Study 7\n')}${lineOf(header)}\n`)]
  const name = `${pick('', '', '', 'site/', 'site/', 'train/')}a.${format === 'jsonl' || format === 'dat' ? format : 'csv'}`
  const at = pick(0, 0, random.below(rows.length), rows.length)
  const without = { [name]: Buffer.concat([...top, ...own]) }
  const isOwnFile = format === 'files' || (format === 'dat' && pick(true, false))
  const [dose = '', ward = '', target = '', group = ''] =
    format === 'headerless' ? ['1', '2', '3', '4'] : header
  return {
    without,
    with: isOwnFile
      ? {
          ...without,
          [pick('0.csv', 'test.csv', 'val/b.csv', 'site/test.csv', 'b.tsv')]: Buffer.concat([
            ...top,
            ...others,
          ]),
        }
      : { [name]: Buffer.concat([...top, ...own.toSpliced(at, 0, ...others)]) },
    size: added.length,
    settings: {
      ...{ kind: 'table', target, classes: ['ill', 'well'], holdout: pick(0, 0.4, 0.4), normalise: 'none' },
      ...{ scales: { [dose]: [1, 1] }, levels: { [ward]: ['east', 'Süd', 'юг'] } },
      ...(isGrouped && { group }),
      ...pick({}, { decimal: 'point' }, { decimal: 'comma' } as const),
    },
  }
}

const greys = await Promise.all(times(14, (i) => greyPicture(10 * i)))
const grey = (i: number) => greys[i] ?? assert.fail()

function pictures(random: Random): Neighbours {
  const pick = picker(random)
  const isGrouped = pick(true, false)
  const classOf = (i: number) => (i % 2 ? 'ill' : 'well')
  const settings: Settings = {
    ...{ kind: 'images', height: 1, width: 1, classes: ['ill', 'well'], holdout: pick(0, 0.4, 0.4) },
    ...(isGrouped && { group: 'patient' }),
  }
  const layout = pick<(i: number) => string>(
    (i) => `${classOf(i)}/p${i >> 1}/${i}`,
    (i) => `p${i >> 1}/${classOf(i)}/${i}${i === 3 ? '_mask' : ''}`,
    (i) => `${i < 6 ? 'train' : 'test'}/${classOf(i)}/p${i >> 1}/${i}`,
    (i) => `export/${classOf(i)}/p${i >> 1}/${i}`,
    (i) => `p${i >> 1}/${classOf(i)}/masks/${i}`,
  )
  const files = Object.fromEntries(times(8, (i) => [`${layout(i)}.png`, grey(i)]))
  const added = `${pick(
    ...[
      'ill/new/9',
      'new/well/9',
      'test/ill/new/9',
      'train/ill/new/9',
      'ill/test/new/9',
      'other/new/9',
      'ill/new/1',
    ],
    ...['new/ill/train/9', 'export/ill/new/9', 'ill/9', '9'],
    ...(isGrouped ? [] : ['p1/ill/3', 'p1/ill/images/9', 'ILL/p0/1']),
  )}.png`
  const header = 'file,label,patient,split\n'
  const row = `${pick(added, added, '1.png')},${pick('ill', 'well', '')},${pick('new', 'new', '')},${pick('', 'train', 'test')}\n`
  if (pick(true, true, false)) {
    const table = pick(
      {},
      {},
      {},
      { [pick('new.csv', 'labels.txt', 'test.csv')]: header + row },
      { 'x.npy': floatArray([1], [1]) },
    )
    return { without: files, with: { ...files, [added]: grey(9), ...table }, settings, size: 1 }
  }
  const [isShort, isSplit] = [pick(true, false), pick(true, false)]
  const rows = Object.keys(files).map(
    (file, i) =>
      `${isShort ? file.replace(/.*\//, '') : file},${classOf(i)},p${i >> 1},${isSplit ? (i < 6 ? 'train' : 'test') : ''}\n`,
  )
  return {
    without: { ...files, 'labels.csv': header + rows.join('') },
    with: { ...files, [added]: grey(9), 'labels.csv': header + row + rows.join('') },
    ...{ settings, size: 1, given: pick('', 'labels.csv') },
  }
}

function arrays(random: Random): Neighbours {
  const pick = picker(random)
  const axes = pick([], [1])
  const part = (
    folder: string,
    rows: readonly (readonly number[])[],
    suffix = '',
    labelFolder = folder,
  ): Files => ({
    [`${folder}x${suffix}.npy`]: floatArray(
      [rows.length, 2],
      rows.flatMap((row) => row.slice(0, 2)),
    ),
    [`${labelFolder}label${suffix}.npy`]: floatArray(
      [rows.length, ...axes],
      rows.map((row) => row[2] ?? 0),
    ),
  })
  const rows = times(pick(1, 12), (i) => [pick(i, 1), 2, i % 2])
  const added = [pick(1, 1e30, -7), 2, pick(0, 1, 0.5, 255, -100)]
  const without = part('m/', rows)
  return {
    without,
    with: pick(
      part('m/', [added, ...rows]),
      part('m/', [...rows, added]),
      { ...without, ...part(pick('a/', 'z/', 'test/'), [added]) },
      { ...without, ...part('a/', [added], '', 'z/') },
      { ...without, ...part('m/', [added], '_test') },
    ),
    size: 1,
    settings: {
      kind: 'arrays',
      classes: ['0', '1'],
      holdout: 0.4,
      predict: pick('class', 'class', 'number'),
    },
  }
}

function texts(random: Random): Neighbours {
  const pick = picker(random)
  const text = () => Buffer.from(random.bytes(pick(0, 3, 9, 14)).map((byte) => 97 + (byte % 26)))
  const folderOf = pick<(i: number) => string>(
    () => '',
    () => 'notes/',
    (i) => (i < 3 ? 'train/' : 'test/'),
  )
  const without = Object.fromEntries(times(5, (i) => [`${folderOf(i)}${i}.txt`, text()]))
  const name = `${pick('', 'notes/', 'train/', 'test/', 'notes/test/')}${pick('00', 'z', 'test')}.txt`
  return {
    without,
    with: { ...without, [name]: pick(text(), Buffer.of(0xff, 0xfe, 0xc3, 97, 98, 99, 100, 0xe2)) },
    size: 20,
    settings: { kind: 'text', tokens: 'bytes', window: 4, holdout: 0.4 },
  }
}

test('one more row, or the rows or the file of one more patient, change no other row', () =>
  holds('tables', 300, tables))
test('one more picture changes no other picture', () => holds('pictures', 80, pictures))
test('one more sample of an array changes no other sample', () => holds('arrays', 50, arrays))
test('one more text file changes no window of another', () => holds('texts', 50, texts))
