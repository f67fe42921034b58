/** `node make-patients.ts` writes made-up patients: site-1.csv to site-5.csv for training, and test.csv. */
import { writeFileSync } from 'node:fs'

const sites = 5
const patientsPerSite = 1000
const testPatients = 2000

/** The mean and the deviation of each column, and how much one deviation raises the log-odds of the illness. */
const columns = {
  age: { mean: 60, deviation: 12, effect: 1.2 },
  pressure: { mean: 130, deviation: 18, effect: 0.9 },
  cholesterol: { mean: 210, deviation: 40, effect: 0.6 },
  glucose: { mean: 105, deviation: 20, effect: 1.5 },
  pulse: { mean: 75, deviation: 11, effect: -0.9 },
  weight: { mean: 80, deviation: 15, effect: 0 },
}

let state = 1
let lastId = 0

/** The generator of Park and Miller, so that every run writes the same files. */
function uniform(): number {
  state = (state * 48_271) % 2_147_483_647
  return state / 2_147_483_647
}

const normal = () => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform())

/** @param shift how far the site's patients lie from the population's, in deviations */
function patient(shift: number): string {
  let logOdds = 0
  const values = Object.values(columns).map(({ mean, deviation, effect }) => {
    const score = normal() + shift
    logOdds += effect * score
    return Math.round(mean + deviation * score)
  })
  const isIll = uniform() < 1 / (1 + Math.exp(-logOdds))
  return [...values, Number(isIll)].join()
}

function writeTable(file: string, patients: number, shift: number): void {
  const header = ['id', ...Object.keys(columns), 'ill'].join()
  const rows = Array.from({ length: patients }, () => `${++lastId},${patient(shift)}`)
  writeFileSync(file, `${[header, ...rows].join('\n')}\n`)
}

for (let site = 1; site <= sites; site++) writeTable(`site-${site}.csv`, patientsPerSite, 0.15 * (site - 3))
writeTable('test.csv', testPatients, 0)
