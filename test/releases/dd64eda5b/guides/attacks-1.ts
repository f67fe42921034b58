import type { AttackFactory } from 'medoid/protocol'

export const attack: AttackFactory = () => {
  let previous: Float32Array | undefined
  return ({ own, phase }) => {
    if (phase !== 'gradient') return own
    const forged = (previous ?? own).map((x) => -x)
    previous = own
    return forged
  }
}
