"""The tests that do not run on a device, by reason. Each entry is a part of a test's name."""

ON_ANY_DEVICE = {
    "an index or a probability out of range leaves CUDA unusable for all later tests": [
        "a_loss_may_write_to_its_batch",
        "keeps_its_probability[index",
        "keeps_its_probability[label",
        "keeps_its_probability[probability",
        "one_more_record_however_odd",
        "catches_the_error_of_one_record",
        "neither_causes_nor_prevents_an_error[99",
        "give_the_share_and_quote_no_record",
        "a_bad_record_costs_few_calls",
        "raises_counts_as_0[1.0-99",
    ],
    "the test is about the CPU's memory or generator": [
        "is_undone[parameter by numpy",
        "use_its_memory_again[memory2",
        "lie_in_a_read_only_file",
        "random_numbers_of_another[<lambda>3",
        "large_activations_make_chunks_small",
    ],
}

WITHOUT_FLOAT64 = {
    "the model has float64": ["bit_for_bit[float64", "bit_for_bit[complex"],
    "PyTorch's GradScaler divides in float64": ["may_keep_a_disabled_scaler"],
}

ON_THE_IMITATION = {
    "it has no kernels for recurrent layers or sparse tensors": [
        "batches_of_one[Branching",
        "a_layer_that_vmap_cannot_run",
        "sparse_gradients",
    ],
    "it has no autocast": ["within_one_autocast_block"],
    "hundreds of single records take too long": ["keeps_its_probability"],
    "PyTorch aborts if a backward pass raises on a backend in Python": ["noise_raise[<lambda>-without noise"],
}
