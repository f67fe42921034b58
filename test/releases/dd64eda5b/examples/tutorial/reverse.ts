// reverse.ts: sends each vector reversed, and ten times as large.
import type { AttackFactory } from 'medoid/protocol'

export const attack: AttackFactory = () => (view) => view.own.map((x) => -10 * x)
