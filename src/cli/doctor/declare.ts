/** The options and the help text of `medoid doctor`. */
import { Command, InvalidArgumentError } from 'commander'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { type CommandContext, examples } from '../shared/declaration.ts'
import { declareUp, withDevices } from '../swarm/declare.ts'
import type { DoctorFlags, LineSpeed } from './checks.ts'

/** The options of `up` that the help of `doctor` lists, each with its text if that differs. */
const listed: Readonly<Record<string, string | true>> = {
  '--swarm': 'also check this swarm file or study file, its model, and whether your data fit it',
  '--join':
    'also check the swarm of this invitation or address, and whether its members and this machine reach each other',
  '--swarm-id': 'accept only the swarm with this id',
  '--data': 'state directory, which is only read (default: the one that medoid up would take)',
  '--trainer':
    'start this script, and let it train one round outside the swarm, without spending privacy budget',
  '--outside-proof': 'accept a swarm even if no proof covers its settings',
  '--json': 'print one line of JSON',
  ...Object.fromEntries(
    'listen announce admit-anyone dial-only upnp certificate dataset backend gpu rule epsilon budget unit ledger no-ledger'
      .split(' ')
      .map((name) => [`--${name}`, true]),
  ),
}

export function parseLine(text: string): LineSpeed {
  const [, rate, unit = '', delay] =
    /^([\d.]{1,9}) ?([mg])(?:bit(?:\/s)?|bps), ?([\d.]{1,9}) ?ms$/i.exec(text) ?? []
  const line = { mbitPerSecond: Number(`${rate}e${/g/i.test(unit) ? 3 : 0}`), roundTripMs: Number(delay) }
  // MBps would be bytes.
  if (!text.includes('Bps') && line.mbitPerSecond > 0 && line.roundTripMs >= 0) return line
  throw new InvalidArgumentError(
    'It must be a bandwidth in Mbit or Gbit and a round-trip time, such as 50Mbit,30ms.',
  )
}

export function declareDoctor(program: Command, context: CommandContext): void {
  const { print, signal, setExitCode } = context
  const command = program
    .command('doctor')
    .description('check whether this machine can run a daemon, and say what to change')
    .option(
      '--line <rate,round-trip>',
      "predict a round's transfer time for this bandwidth and round-trip time, such as 50Mbit,30ms",
      parseLine,
    )
    .addHelpText(
      'after',
      `${examples(
        'medoid doctor',
        'medoid doctor --swarm swarm.yaml --dataset scans',
        `medoid doctor --swarm swarm.yaml --trainer '${exampleTrainer()}'`,
        'medoid doctor --join /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW... --dataset my-scans --json',
      )}

doctor takes every option of medoid up. The exit code is 1 if there is an error. Then medoid up would refuse to start,
or would not reach the swarm.`,
    )
    .action(async (flags: DoctorFlags) => {
      const { doctor } = await import('./doctor.ts')
      setExitCode(await doctor(await withDevices(flags), { print, signal }))
    })
  const model = new Command()
  declareUp(model, context)
  for (const option of model.commands.flatMap(({ options }) => options)) {
    const text = listed[option.long ?? '']
    const description = typeof text === 'string' ? text : option.description
    command.addOption(Object.assign(Object.create(option), { description, hidden: text === undefined }))
  }
}
