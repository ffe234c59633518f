import io.debezium.config.Configuration;
import io.debezium.relational.history.SchemaHistoryListener;
import io.debezium.storage.kafka.history.KafkaSchemaHistory;
import java.util.ArrayList;
import java.util.Map;

/** History BOOTSTRAP [STATEMENT...] adds statements to a schema history with Debezium's own code, and prints how many it recovers from there. */
public class History extends KafkaSchemaHistory {
    public static void main(String[] args) throws InterruptedException {
        var history = new History();
        history.configure(Configuration.create().with(BOOTSTRAP_SERVERS, args[0]).with(TOPIC, "tables-of-the-shop").with(NAME, "shop")
            .with(INTERNAL_CONNECTOR_CLASS, "io.debezium.connector.postgresql.PostgresConnector").with(INTERNAL_CONNECTOR_ID, "shop").build(), null, SchemaHistoryListener.NOOP, true);
        history.start();
        if (!history.storageExists()) {
            history.initializeStorage();
        }
        for (int i = 1; i < args.length; i++) {
            history.record(Map.of("server", "shop"), Map.of("position", i), "shop", args[i]);
        }
        var recovered = new ArrayList<>();
        history.recoverRecords(recovered::add);
        System.out.println("recovered " + recovered.size());
        history.stop();
    }
}
