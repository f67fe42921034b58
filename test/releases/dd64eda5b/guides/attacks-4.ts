import type { Script } from 'medoid/protocol'

export const script: Script = async ({ honest, intents }) => {
  for await (const { attacker, tag, payload, follow } of intents())
    if (tag.step <= 10) await follow()
    else await attacker.publish(tag, payload, { to: honest.slice(1) })
}
