/** Facts and tables, with what both clients must say about them in `hello`. */

/** Where `random.Random(0).random()` of Python is below 0.5, summed over its first 1,000 draws by position modulo 16. */
const summedSigns = [-5, 11, 5, 3, -13, 5, -3, -5, 6, 4, 2, 6, -2, 0, -6, 8]

/** `text` is what the digest covers. The first four signs are -, -, + and +. */
export const factCases = [
  { value: ['no', 'yes'], text: '[2:"no","yes",', sketch: [] },
  { value: ['yes', 'no'], text: '[2:"yes","no",', sketch: [] },
  { value: 'é"\n\u007f😀', text: '"\\u00e9\\"\\n\\u007f\\ud83d\\ude00",', sketch: [] },
  { value: [3, true, null, []], text: '[4:3,true,null,[0:', sketch: [] },
  // Keys are sorted by code point, and not as numbers or by UTF-16.
  {
    value: { '😀': 1, '\uff5e': 2, 9: 3, 10: 4 },
    text: '[4:[2:"10",4,[2:"9",3,[2:"\\uff5e",2,[2:"\\ud83d\\ude00",1,',
    sketch: [],
  },
  { value: { scale: 0.5, width: 8 }, text: '[2:[2:"scale",~[2:"width",8,', sketch: [-Math.asinh(0.5)] },
  {
    value: [
      [0.5, -1.5],
      [2.5, 1e-3],
    ],
    text: '[2:[2:~~[2:~~',
    sketch: [-0.5, 1.5, 2.5, 1e-3].map(Math.asinh),
  },
  {
    value: Array(1000).fill(0.25),
    text: `[1000:${'~'.repeat(1000)}`,
    sketch: summedSigns.map((sum) => sum * Math.asinh(0.25)),
  },
]

/** Its columns vary, are constant, are empty, and vary little around a large mean. */
export const table = {
  features: [
    [1, 0.1, null, 1e9 + 1],
    [null, 0.1, null, 1e9 + 3],
    [5, 0.1, null, null],
  ],
  columns: ['age', 'dose', 'empty', 'time'],
}

export const statisticsOfTable = {
  columns: table.columns,
  mean: [3, 0.1, 0, 1e9 + 2],
  std: [2, 0, 0, 1],
  count: [2, 3, 0, 2],
}
