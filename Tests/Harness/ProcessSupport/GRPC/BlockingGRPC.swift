// A gRPC client for tests, in clear text. Each call blocks, and has a time limit.
//
//     let client = try GRPCClient(port: port)
//     let put: PutResponse = try client.call("/etcdserverpb.KV/Put", PutRequest(key: key))
//
// A client and its streams are for one thread at a time. A status other than OK is thrown as a
// `V3Error`, and every other failure as a `GRPCClientError`.
