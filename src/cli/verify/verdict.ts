/** The verdict on a model whose weights have more than f vouchers. It says "Accepted" only without a reservation. */
import type { PeerId } from '../../messaging/mesh.ts'
import type { RecordFindings } from '../../results/record/check-record.ts'
import type { VouchedModel } from '../../results/record/find-model.ts'
import { maxNearDistance } from '../../results/record/statement.ts'
import { distanceText, nameLister } from './describe-members.ts'

export interface Question {
  readonly file: string | undefined
  /** Whether the user has named all members, by the roster or by a swarm with a list. */
  readonly isPinned: boolean
  /** The keys that the user has demanded. */
  readonly signers: readonly PeerId[]
}

export function judge(findings: RecordFindings, model: VouchedModel, { file, isPinned, signers }: Question) {
  const { weights, vouchers, vouching, f, statisticsSigners } = model
  const names = nameLister(findings)
  const suffice = (peers: readonly PeerId[]) => {
    const { vouching, f } = findings.backing(peers)
    return vouching > f
  }
  const isChecked = isPinned || suffice(signers)
  // A voucher counts only if its key is known. Otherwise invented keys could lift a reservation.
  const unknown = isPinned || !isChecked ? [] : vouchers.filter((peer) => !signers.includes(peer))
  const known = (peers: readonly PeerId[]) => peers.filter((peer) => !unknown.includes(peer))
  const {
    savedBy = [],
    nearVouchers = [],
    distance = 0,
  } = findings.models.find((one) => one.weights === weights) ?? {}
  const isNear = !suffice(known(savedBy))
  const agreed = findings.agreedFiles.some((one) => one.vouching > one.f)
  const rivals = findings.isSplit ? findings.models.filter((one) => one.weights !== weights) : []
  // Up to f members may have signed other weights only to cast doubt on these.
  const hasHonestRival = rivals.some((one) => suffice(one.savedBy.filter((peer) => !vouchers.includes(peer))))
  const reservations = Object.entries({
    'signers not checked':
      !isChecked &&
      `Anybody can make keys with these names. Pass --roster, or at least ${f + 1} of the members' peer ids as --signer.`,
    'not near enough':
      !suffice(known(nearVouchers)) &&
      `A model that differs by more than ${distanceText(maxNearDistance)} can predict very differently.`,
    'one of several final models':
      hasHonestRival && 'More than f members have ended with one other model, which can predict differently.',
    "with one site's statistics":
      statisticsSigners &&
      !suffice(known(statisticsSigners)) &&
      `Its batch normalisation statistics can ruin its predictions elsewhere. ${agreed ? 'Ask a member for agreed.onnx or agreed.safetensors' : 'The members have agreed on no statistics'}.`,
  }).filter((entry): entry is [string, string] => typeof entry[1] === 'string')
  const reasons = reservations.map(([reason]) => reason)
  const head = `${reasons.length > 0 ? 'Consistent' : 'Accepted'}${isNear && suffice(known(nearVouchers)) ? ' as near' : ''}`
  const who = (count: number) =>
    `${count} ${isChecked ? 'member' : 'key'}${count === 1 ? ' vouches' : 's vouch'}`
  const count = unknown.length > 0 ? findings.backing(signers).vouching : vouching
  const what = file ?? `the weights ${weights}. No model file was checked`
  const vouched = statisticsSigners
    ? `${who(statisticsSigners.length)} for ${file} (${names(statisticsSigners)}), and ${count} for its weights alone, more than f = ${f}`
    : `${who(count)}, more than f = ${f}, for ${what}`
  const lines = [
    `${[head, ...reasons].join(', ')}: ${vouched}.`,
    isNear &&
      `Only ${names(savedBy)} saved these weights. Those of the others differ by up to ${distanceText(distance)}.`,
    rivals.length > 0 &&
      `The members have not ended with one model: ${names(rivals.flatMap((one) => one.savedBy))} saved other weights.`,
    ...reservations.map(([, explanation]) => explanation),
    unknown.length > 0 && `Not checked: whose keys signed as ${names(unknown)}.`,
    file &&
      'Not checked: its metadata other than classes, scaling and loss, and the files beside it. For a built-in or ONNX model, predict uses model.onnx and calibration.json.',
    findings.countersignatures > 0 && 'Not checked: the countersignatures in the record.',
  ]
  return { reservations: reasons, lines: lines.filter((line) => typeof line === 'string') }
}
