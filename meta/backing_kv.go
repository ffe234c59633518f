package meta

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.etcd.io/etcd/server/v3/proxy/grpcproxy/adapter"
	"google.golang.org/grpc"
)

// aheadMost is how many revisions can wait for the backing before new requests wait too.
const aheadMost = 128

// backedKV holds back each response of the embedded etcd until its revision is durable. This includes reads and failed comparisons,
// because callers conclude from them that an earlier attempt has succeeded.
type backedKV struct {
	pb.KVClient
	b *backed
}

func newBackedKV(b *backed) clientv3.KV {
	direct := adapter.KvServerToKvClient(v3rpc.NewQuotaKVServer(b.m.embedded.server.Server))
	return clientv3.NewKVFromKVClient(backedKV{direct, b}, b.m.client)
}

func (kv backedKV) Range(ctx context.Context, rq *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	return durably(ctx, kv.b, kv.KVClient.Range, rq)
}

func (kv backedKV) Put(ctx context.Context, rq *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	return durably(ctx, kv.b, kv.KVClient.Put, rq)
}

func (kv backedKV) DeleteRange(ctx context.Context, rq *pb.DeleteRangeRequest, _ ...grpc.CallOption) (*pb.DeleteRangeResponse, error) {
	return durably(ctx, kv.b, kv.KVClient.DeleteRange, rq)
}

func (kv backedKV) Txn(ctx context.Context, rq *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	return durably(ctx, kv.b, kv.KVClient.Txn, rq)
}

type response interface{ GetHeader() *pb.ResponseHeader }

func durably[Q any, R response](ctx context.Context, b *backed, send func(context.Context, Q, ...grpc.CallOption) (R, error), rq Q) (rs R, err error) {
	if err = b.await(ctx, b.m.embedded.server.Server.KV().Rev()-aheadMost); err != nil {
		return rs, err
	}
	if rs, err = send(ctx, rq); err != nil {
		return rs, err
	}
	return rs, b.await(ctx, rs.GetHeader().GetRevision())
}
