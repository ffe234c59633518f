import org.apache.kafka.common.config.ConfigDef;

/** Prints the broker and topic configs of the Kafka on the class path: kind, name and default. */
public class Keys {
    public static void main(String[] args) throws Exception {
        print("broker", "kafka.server.KafkaConfig$");
        print("topic", "org.apache.kafka.storage.internals.log.LogConfig", "kafka.log.LogConfig$");
    }

    // Each version has the table in another field, and some of them are private.
    static void print(String kind, String... classes) throws Exception {
        for (String name : classes) {
            if (ClassLoader.getSystemResource(name.replace('.', '/') + ".class") == null) continue;
            for (var field : Class.forName(name).getDeclaredFields()) {
                if (!ConfigDef.class.isAssignableFrom(field.getType()) || field.getName().startsWith("SERVER")) continue;
                field.setAccessible(true);
                for (var key : ((ConfigDef) field.get(null)).configKeys().values()) {
                    String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
                    System.out.println(kind + "\t" + key.name + "\t" + value);
                }
            }
        }
    }
}
