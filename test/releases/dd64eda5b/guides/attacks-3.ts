import type { AttackFactory } from 'medoid/protocol'

export const attack: AttackFactory = () => ({ own, honest, rank }) => {
  const mean = (k: number) => honest.reduce((sum, vector) => sum + (vector[k] ?? 0), 0) / honest.length
  return own.map((_, k) => (rank === 0 ? 100 : -1) * mean(k))
}
