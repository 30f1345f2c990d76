// The sources of the layer tenure_transport_http2, for CMake and for include/tenure/impl.
#include "control_frame_budget.cc"
#include "epoll_loop.cc"
#include "grpc_protocol.cc"
#include "http2_client_stream.cc"
#include "http2_connection.cc"
#include "http2_server.cc"
#include "http2_server_stream.cc"
#include "http2_session.cc"
