/** Errors for mistakes in a protocol's own code. Protocol violations by other members are faults (fault.ts). */
import { createErrorFactory, type Sentences } from '../util/coded-error.ts'

export type MeshProblem =
  | { readonly code: 'MESH_ALREADY_SAID'; readonly tag: string; readonly recipient: string }
  | { readonly code: 'MESH_NO_DESCRIPTION'; readonly tag: string }
  | { readonly code: 'MESH_NOT_A_MEMBER'; readonly peer: string }
  | { readonly code: 'MESH_CLOSED' }

export const meshSentences: Sentences<MeshProblem> = {
  /**
   * A protocol used a tag twice for one recipient.
   *
   * Like every error in this table, it is a bug in the protocol. Users who did not write the protocol should report it.
   */
  MESH_ALREADY_SAID: ({ tag, recipient }) =>
    `A message under ${tag} was already sent to ${recipient}. Send one message per tag, or use another round or part.`,
  /** A protocol used a tag that it does not describe. */
  MESH_NO_DESCRIPTION: ({ tag }) =>
    `The protocol does not describe the tag ${tag}. Add it to the protocol's describe function.`,
  /** A protocol addressed a peer that is not a member. */
  MESH_NOT_A_MEMBER: ({ peer }) => `${peer} is not a member of this swarm. Take peers from mesh.members.`,
  /** A protocol used a closed mesh. */
  MESH_CLOSED: () => 'The mesh is closed. Open another one to send or receive.',
}

export const meshError = createErrorFactory(meshSentences)
