/** The options that say how a peer can be reached. `medoid up` and `medoid doctor` share them. */
import { readFile } from 'node:fs/promises'
import { isMultiaddr } from '../../peer/network/addresses.ts'
import type { Certificate } from '../../peer/network/certificate.ts'
import {
  everyInterface,
  multiaddrOfEndpoint,
  readListenAddresses,
} from '../../peer/network/given-addresses.ts'
import { commandError } from '../../util/command-errors.ts'
import { splitWords } from '../../util/split-words.ts'

export interface NetworkFlags {
  readonly listen: readonly string[]
  readonly announce: readonly string[]
  /** Whether this peer opens no port. */
  readonly dialOnly?: boolean
  readonly upnp?: boolean
  /** A PEM file with a certificate chain and its key. */
  readonly certificate?: string
}

export interface NetworkSettings {
  readonly listen: readonly string[]
  readonly announce: readonly string[]
  readonly upnp: boolean
  readonly certificate: Certificate | undefined
}

export const choosesInterfaces = ({ listen, dialOnly = false }: Pick<NetworkFlags, 'listen' | 'dialOnly'>) =>
  listen.length > 0 || dialOnly

/**
 * Checks the options. The addresses stay as they were given, so that `withUsableAddresses` can warn once a log is open.
 *
 * @param swarm the swarm file, if the same command line names one
 * @throws COMMAND_CONFLICT, COMMAND_BAD_OPTION, PEER_BAD_ADDRESS
 */
export async function readNetwork(flags: NetworkFlags, swarm?: string): Promise<NetworkSettings> {
  const { listen, announce, dialOnly = false, upnp = false, certificate } = flags
  const needsPort = {
    '--listen': listen.length > 0,
    '--announce': announce.length > 0,
    '--upnp': upnp,
    '--swarm (joiners dial the founder)': swarm !== undefined,
  }
  const [conflict] = Object.entries(needsPort).find(([, isGiven]) => isGiven) ?? []
  if (dialOnly && conflict !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: `--dial-only and ${conflict}` })
  if (upnp && announce.length > 0)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--upnp and --announce' })
  const malformed = announce.flatMap(splitWords).find((address) => !isMultiaddr(address))
  if (malformed !== undefined) {
    const allowed = `a multiaddr, such as ${multiaddrOfEndpoint(malformed) ?? '/dns4/example.org/tcp/4001'}`
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--announce', value: malformed, allowed })
  }
  readListenAddresses(listen)
  return {
    listen: choosesInterfaces(flags) ? listen : everyInterface,
    announce,
    upnp,
    certificate: certificate === undefined ? undefined : await readCertificate(certificate),
  }
}

async function readCertificate(path: string): Promise<Certificate> {
  try {
    const pem = await readFile(path, 'utf8')
    const { createSecureContext } = await import('node:tls')
    createSecureContext({ cert: [pem], key: [pem] })
    return { cert: pem, key: pem }
  } catch (cause) {
    const allowed = 'a readable PEM file with a certificate and its private key'
    throw commandError(
      { code: 'COMMAND_BAD_OPTION', option: '--certificate', value: path, allowed },
      { cause },
    )
  }
}
