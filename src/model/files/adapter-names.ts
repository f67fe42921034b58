/** Finds a model's tensors in an adapter file of PEFT, whose names lack the name of the adapter. */

/** The attributes in which PEFT's methods keep a tensor or a layer for each adapter. */
const adapterLayers = [
  '(?:lora|ia3|boft|oft|hada|lokr|vera|vblora|randlora|delora|fourierft|waveft|shira|c3a|hra)_\\w+',
  '(?:bone|miss)_block',
  'road_(?:theta|alpha)',
  'poly_(?:lora_[AB]|router)',
  'ln_tuning_layers',
  'trainable_tokens_delta',
]

/** The first pattern that matches applies. */
const renamings: readonly (readonly [RegExp, string])[] = [
  [/\.modules_to_save\.[^.]+/, ''],
  [/(\.lora_magnitude_vector)\.[^.]+\.weight$/, '$1'],
  [new RegExp(String.raw`(\.(?:${adapterLayers.join('|')}))\.[^.]+`), '$1'],
  [/^prompt_encoder\.[^.]+\.embedding\.weight$/, 'prompt_embeddings'],
  [/\.default(\.[^.]+)?$/, '$1'],
]

/** The file has this prefix even if the model, after `add_adapter` of transformers, does not. */
const prefix = 'base_model.model.'

/** Returns the file's name for each of the `wanted` tensors that it has only under PEFT's name. */
export function findAdapterNames(wanted: readonly string[], stored: readonly string[]): Map<string, string> {
  const [ofModel, ofFile] = [new Set(wanted), new Set(stored)]
  const isSpare = (name: string) => ofFile.has(name) && !ofModel.has(name)
  const missing = wanted.filter((name) => !ofFile.has(name))
  const found = new Map<string, string>()
  // The file does not say which of several adapters it holds.
  for (const [inFile, [name, ...rivals]] of Map.groupBy(missing, (one) => savedNames(one).find(isSpare)))
    if (inFile !== undefined && name !== undefined && rivals.length === 0) found.set(name, inFile)
  return found
}

function savedNames(name: string): string[] {
  const renaming = renamings.find(([pattern]) => pattern.test(name))
  const saved = renaming ? name.replace(...renaming) : name
  return [saved, prefix + saved]
}
