tenure_layer(loop
  DEPS tenure_base absl::any_invocable Threads::Threads)
