/** The errors of model files that cannot be read or trained. */
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'

export type GraphProblem =
  | { readonly code: 'MODEL_ONNX_DAMAGED'; readonly reason: string }
  | {
      readonly code: 'MODEL_ONNX_TOO_LARGE'
      readonly what: string
      readonly value: number
      readonly limit: number
    }
  | { readonly code: 'MODEL_ONNX_UNSUPPORTED'; readonly reason: string }
  | { readonly code: 'MODEL_FOREIGN_OPERATION'; readonly operation: string; readonly layer: string }
  | { readonly code: 'MODEL_OPERATION_UNKNOWN'; readonly operation: string; readonly layer: string }
  | { readonly code: 'MODEL_NO_GRADIENT'; readonly operation: string; readonly layer: string }
  | {
      readonly code: 'MODEL_SHAPE_MISMATCH'
      readonly operation: string
      readonly layer: string
      readonly shapes: string
      readonly reason: string
    }
  | { readonly code: 'MODEL_SHAPE_UNKNOWN'; readonly operation: string; readonly layer: string }
  | {
      readonly code: 'MODEL_LOSS_MISMATCH'
      readonly loss: string
      readonly shape: readonly number[]
      readonly remedy: string
    }
  | { readonly code: 'MODEL_INPUT_MISSING'; readonly input: string; readonly known: string }
  | { readonly code: 'MODEL_OPEN_SIZE'; readonly input: string; readonly size: string }
  | { readonly code: 'MODEL_NO_PARAMETERS' }
  | {
      readonly code: 'MODEL_NOT_PRIVATE'
      readonly cause: 'batch normalisation' | 'other records' | 'random numbers'
      readonly layer: string
    }
  | { readonly code: 'MODEL_WEIGHTS_MISSING'; readonly file: string; readonly reason: string }

const waysOut =
  'Export it with one of the recipes in docs/guides/data.md. If both fail, train it with your own script (--trainer).'

export const graphSentences: Sentences<GraphProblem> = {
  /** The file is not valid ONNX. */
  MODEL_ONNX_DAMAGED: ({ reason }) =>
    `The model is not a valid ONNX file (${printable(reason)}). Copy or export it again.`,
  /** The model exceeds a limit that protects this machine. */
  MODEL_ONNX_TOO_LARGE: ({ what, value, limit }) =>
    `The model has ${printable(what)} of ${value}, and the limit is ${limit}. Export a smaller model.`,
  /** The model uses an unsupported part of ONNX, such as a loop. */
  MODEL_ONNX_UNSUPPORTED: ({ reason }) =>
    `The model uses a part of ONNX that medoid does not read: ${printable(reason)}. ${waysOut}`,
  /** The model has an operator that is not standard ONNX. */
  MODEL_FOREIGN_OPERATION: (problem) =>
    `${place(problem)} is not an operation of ONNX itself, but of the tool that optimised the file. Export the model again from PyTorch.`,
  /** medoid does not implement an operator. */
  MODEL_OPERATION_UNKNOWN: (problem) =>
    `medoid does not know ${place(problem)}. Write the layer with other operations, or train the model with your own script (--trainer).`,
  /** medoid cannot differentiate an operator. */
  MODEL_NO_GRADIENT: (problem) =>
    `medoid cannot train through ${place(problem)}. Freeze the layers before it, or export the part before it.`,
  /** An operator's input shapes do not fit. */
  MODEL_SHAPE_MISMATCH: ({ shapes, reason, ...problem }) =>
    `${place(problem)} cannot take inputs of the shapes ${printable(shapes)}: ${printable(reason)}. ` +
    'Compare the shape of the data with that of the example input, and export with a dynamic batch axis.',
  /** A shape depends on the data. */
  MODEL_SHAPE_UNKNOWN: (problem) =>
    `The shape of ${place(problem)} depends on the data. Write the layer so that its output shape depends only on its input shapes.`,
  /** The loss does not fit the model's output. */
  MODEL_LOSS_MISMATCH: ({ loss, shape, remedy }) =>
    `The loss ${loss} does not fit a model whose output has the shape [${shape}]. ${remedy}.`,
  /** The data lack one of the model's inputs. */
  MODEL_INPUT_MISSING: ({ input, known }) =>
    `The model has an input ${printable(input)}, but the data have only ${printable(known)}. Use the same names in the model and in the data.`,
  /** `medoid model` needs an input size that the file leaves open. */
  MODEL_OPEN_SIZE: ({ input, size }) =>
    `The model does not fix the size ${printable(size, 40)} of its input ${printable(input, 40)}. ` +
    `Give a number, as in --size ${printable(size, 40)}=64.`,
  /** No tensor of a model would be trained. */
  MODEL_NO_PARAMETERS: () =>
    'The model has no parameter to train. Compare --train and --freeze with the names in the file, or export the model ' +
    'with training=torch.onnx.TrainingMode.TRAINING and do_constant_folding=False.',
  /** The output for a record depends on other records or random numbers. */
  MODEL_NOT_PRIVATE: ({ cause, layer }) =>
    `The model's output for a record depends on ${place({ operation: cause, layer })}, so it cannot be trained privately. ` +
    {
      'random numbers': 'Export it without that layer.',
      'other records': 'Export it without the layer that mixes the samples of a batch.',
      'batch normalisation':
        'Use group normalisation in its place, or add "*.running_*" to training.freeze, which keeps the stored statistics.',
    }[cause],
  /** The model's separate file of weights is missing or too short. */
  MODEL_WEIGHTS_MISSING: ({ file, reason }) =>
    `The weights in ${printable(file)} cannot be used (${printable(reason)}). ` +
    'Put that file beside the model, or export with external_data=False.',
}

/** Returns an operation and its layer as text for a message, such as `MatMul in layer blocks.0.attn`. */
function place({ operation, layer }: { readonly operation: string; readonly layer: string }): string {
  return `${printable(operation)}${layer === '' ? '' : ` in layer ${printable(layer)}`}`
}

export const graphError = createErrorFactory(graphSentences)
