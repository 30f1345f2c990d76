#error "a current gRPC declares nothing here that a program may call"
